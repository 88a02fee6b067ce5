//go:build e2e

package kubernetes

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/troupe/troupe/test/long"
)

const chart = "../../cmd/troupe/packaging/helm/troupe"

func TestMain(m *testing.M) {
	code := m.Run()
	if checker.path != "" {
		os.RemoveAll(filepath.Dir(checker.path))
	}
	os.Exit(code)
}

var checker struct {
	once sync.Once
	path string
	err  error
}

// check runs the command check, and decodes what it prints. The error is what it complains about.
func check(t *testing.T, result any, args ...string) error {
	t.Helper()
	long.Test(t) // it downloads and builds Helm
	checker.once.Do(func() {
		var dir string
		if dir, checker.err = os.MkdirTemp("", "troupe-chart"); checker.err != nil {
			return
		}
		checker.path = filepath.Join(dir, "check")
		build := exec.Command("go", "build", "-ldflags=-s -w", "-modfile", "check.mod", "-o", checker.path, "check.go", "check_metrics.go")
		if out, err := build.CombinedOutput(); err != nil {
			checker.err = fmt.Errorf("building the command that renders the chart: %w\n%s", err, out)
		}
	})
	if checker.err != nil {
		long.Missing(t, checker.err)
	}
	out, err := exec.Command(checker.path, args...).Output()
	var refused *exec.ExitError
	if errors.As(err, &refused) {
		return errors.New(strings.TrimSpace(string(refused.Stderr)))
	}
	if err == nil {
		err = json.Unmarshal(out, result)
	}
	if err != nil {
		t.Fatal(err)
	}
	return nil
}

// manifest has the fields of all kinds that the tests look at.
type manifest struct {
	Kind     string
	Metadata metadata
	Data     map[string]string
	Spec     struct {
		// of a StatefulSet
		Replicas            int
		MinReadySeconds     int
		PodManagementPolicy string
		ServiceName         string
		Template            template
		// of a Service
		PublishNotReadyAddresses bool
		Selector                 json.RawMessage
		Ports                    []struct{ Port, TargetPort, NodePort, AppProtocol any }
		// of a Certificate
		URIs, DNSNames []string
		// of an Ingress
		Rules []struct {
			HTTP struct {
				Paths []struct {
					Path    string
					Backend struct{ Service struct{ Name string } }
				}
			}
		}
		// of a ServiceMonitor
		Endpoints []struct{ Scheme string }
	}
}

type metadata struct {
	Name, UID           string
	Labels, Annotations map[string]string
}

// template is what a StatefulSet or a Job makes pods of.
type template struct {
	Metadata metadata
	Spec     struct {
		TerminationGracePeriodSeconds int
		ServiceAccountName            string
		Containers                    []container
		Volumes                       []volume
	}
}

type container struct {
	Image string
	Args  []string
	Env   []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef     struct{ FieldPath string }
			SecretKeyRef struct{ Name, Key string }
		}
	}
	Ports []struct {
		Name          string
		ContainerPort int
	}
	StartupProbe, ReadinessProbe struct {
		HTTPGet                         struct{ Path, Port string }
		PeriodSeconds, FailureThreshold int
	}
	VolumeMounts []struct{ Name, MountPath string }
}

type volume struct {
	Name      string
	ConfigMap struct{ Name string }
	Secret    struct {
		SecretName string
		Items      []struct{ Key, Path string }
	}
}

// render returns the manifests for some values by kind and name.
func render(t *testing.T, values string) map[string]manifest {
	t.Helper()
	var all []manifest
	if err := check(t, &all, "-chart", chart, "-values", values); err != nil {
		t.Fatalf("%s: %v", values, err)
	}
	byName := map[string]manifest{}
	for _, m := range all {
		byName[m.Kind+" "+m.Metadata.Name] = m
	}
	return byName
}
