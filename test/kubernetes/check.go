//go:build ignore

// Command check renders the chart with Helm's engine, decodes each manifest strictly into the type of its kind, and prints
// them as a JSON array. The notes are among them, with the kind Notes. The tests build it with the versions in check.mod, so that
// Helm and Kubernetes are no dependencies of the broker. To update them:
//
//	go get -modfile check.mod helm.sh/helm/v4@latest
package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/lint"
	"helm.sh/helm/v4/pkg/chart/v2/lint/support"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/yaml"
)

func main() {
	chart := flag.String("chart", "", "`directory` of the chart")
	values := flag.String("values", "", "YAML `text` with values")
	rules := flag.String("rules", "", "checks a `file` of Prometheus rules instead, and prints the names of the metrics in it")
	dashboard := flag.String("dashboard", "", "does the same with the `file` of a Grafana dashboard")
	flag.Parse()
	check := func() (any, error) { return render(*chart, *values) }
	switch {
	case *rules != "":
		check = func() (any, error) { return metricsOfRules(*rules) }
	case *dashboard != "":
		check = func() (any, error) { return metricsOfDashboard(*dashboard) }
	}
	result, err := check()
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(result)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// render returns the manifests of a release that is named troupe, in the namespace streams.
func render(dir, text string) ([]json.RawMessage, error) {
	var given map[string]any
	if err := yaml.Unmarshal([]byte(text), &given); err != nil {
		return nil, err
	}
	chart, err := loader.LoadDir(dir)
	if err != nil {
		return nil, err
	}
	release := common.ReleaseOptions{Name: "troupe", Namespace: "streams", Revision: 1, IsInstall: true}
	all, err := util.ToRenderValues(chart, given, release, nil)
	if err != nil {
		return nil, err
	}
	files, err := engine.Render(chart, all)
	if err != nil {
		return nil, err
	}
	for _, m := range lint.RunAll(dir, given, release.Namespace).Messages {
		if m.Severity > support.InfoSev {
			return nil, m
		}
	}
	var manifests []json.RawMessage
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if strings.HasSuffix(name, "NOTES.txt") {
			notes, err := json.Marshal(map[string]any{"kind": "Notes", "data": map[string]string{"text": files[name]}})
			if err != nil {
				return nil, err
			}
			manifests = append(manifests, notes)
			continue
		}
		for document := range strings.SplitSeq("\n"+files[name], "\n---") {
			manifest, err := decode([]byte(document))
			if err != nil {
				return nil, fmt.Errorf("%s: %w\n%s", name, err, document)
			}
			if manifest != nil {
				manifests = append(manifests, manifest)
			}
		}
	}
	return manifests, nil
}

var strict = func() runtime.Decoder {
	kinds := runtime.NewScheme()
	utilruntime.Must(scheme.AddToScheme(kinds))
	utilruntime.Must(monitoring.AddToScheme(kinds))
	utilruntime.Must(certmanager.AddToScheme(kinds))
	return serializer.NewCodecFactory(kinds, serializer.EnableStrict).UniversalDeserializer()
}()

// decode returns a manifest as JSON, or nil if there is nothing but comments. Unknown and repeated fields are errors.
func decode(text []byte) (json.RawMessage, error) {
	plain, err := yaml.YAMLToJSON(text)
	if err != nil || bytes.Equal(plain, []byte("null")) {
		return nil, err
	}
	_, _, err = strict.Decode(text, nil, nil)
	return plain, err
}
