//go:build e2e

package kubernetes

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

// pods runs the nodes of a StatefulSet as processes. They get what its template says, except that their addresses and directories are
// free ones of this machine.
type pods struct {
	*testing.T
	set     manifest
	all     map[string]manifest
	secrets map[string]string // directories with the files of secrets
	binary  string
	nodes   []*pod
	// local replaces the names and ports of pods.
	local *strings.Replacer
}

type pod struct {
	name  string
	index int
	// template and binary are what the pod runs at its next start.
	template template
	binary   string
	// at is the address of each port by its name. own replaces what each pod has of its own.
	at  map[string]string
	own *strings.Replacer
	*process.Child
}

// newPods prepares the pods of a release, and starts none.
func newPods(t *testing.T, all map[string]manifest, secrets map[string]string) *pods {
	t.Helper()
	p := &pods{T: t, set: all["StatefulSet troupe"], all: all, secrets: secrets,
		binary: program.Troupe(t)}
	c := p.set.Spec.Template.Spec.Containers[0]
	var names []string
	for i := range p.set.Spec.Replicas {
		n := &pod{name: fmt.Sprintf("%s-%d", p.set.Metadata.Name, i), index: i, template: p.set.Spec.Template, binary: p.binary,
			at: map[string]string{}}
		var own []string
		for j, address := range ports.Free(t, len(c.Ports)) {
			port := c.Ports[j]
			n.at[port.Name] = address
			own = append(own, fmt.Sprintf("0.0.0.0:%d", port.ContainerPort), address)
			names = append(names, fmt.Sprintf("%s.%s.streams.svc:%d", n.name, p.set.Spec.ServiceName, port.ContainerPort), address)
		}
		dir := t.TempDir()
		own = append(own, "/var/lib/troupe", filepath.Join(dir, "data"), "/etc/troupe", filepath.Join(dir, "etc"))
		n.own = strings.NewReplacer(own...)
		p.nodes = append(p.nodes, n)
		n.Child = process.New(t, n.name)
	}
	p.local = strings.NewReplacer(names...)
	return p
}

// translate replaces everything that exists only in Kubernetes.
func (p *pods) translate(n *pod, text string) string { return n.own.Replace(p.local.Replace(text)) }

// mount writes the files of a pod's volumes.
func (p *pods) mount(n *pod) {
	p.Helper()
	if err := os.RemoveAll(n.own.Replace("/etc/troupe")); err != nil {
		p.Fatal(err)
	}
	for _, m := range n.template.Spec.Containers[0].VolumeMounts {
		dir := n.own.Replace(m.MountPath)
		if err := os.MkdirAll(dir, 0o750); err != nil {
			p.Fatal(err)
		}
		for _, v := range n.template.Spec.Volumes {
			if v.Name != m.Name {
				continue
			}
			for name, text := range p.all["ConfigMap "+v.ConfigMap.Name].Data {
				p.write(filepath.Join(dir, name), p.translate(n, text))
			}
			for _, item := range v.Secret.Items {
				text, err := os.ReadFile(filepath.Join(p.secrets[v.Secret.SecretName], item.Key))
				if err != nil {
					p.Fatal(err)
				}
				p.write(filepath.Join(dir, item.Path), string(text))
			}
			if v.Secret.SecretName != "" && v.Secret.Items == nil {
				if err := os.CopyFS(dir, os.DirFS(p.secrets[v.Secret.SecretName])); err != nil {
					p.Fatal(err)
				}
			}
		}
	}
}

func (p *pods) write(path, text string) {
	p.Helper()
	if err := os.WriteFile(path, []byte(text), 0o640); err != nil {
		p.Fatal(err)
	}
}

// environment returns the variables of a pod, with the fields and the variables that they refer to.
func (p *pods) environment(n *pod) []string {
	fields := map[string]string{
		"metadata.name": n.name,
		"metadata.labels['apps.kubernetes.io/pod-index']": fmt.Sprint(n.index),
		"metadata.labels['topology.kubernetes.io/zone']":  fmt.Sprintf("zone-%d", n.index%3),
	}
	var all, known []string
	for _, v := range n.template.Spec.Containers[0].Env {
		value := v.Value
		if path := v.ValueFrom.FieldRef.FieldPath; path != "" {
			var ok bool
			if value, ok = fields[path]; !ok {
				p.Fatalf("%s is the field %s, which this test does not know", v.Name, path)
			}
		}
		value = strings.NewReplacer(known...).Replace(value)
		known = append(known, "$("+v.Name+")", value)
		all = append(all, v.Name+"="+p.translate(n, value))
	}
	return all
}

// start starts a pod and does not wait for it. Its root file system is read-only, so there is no directory for temporary files.
func (p *pods) start(n *pod) {
	p.Helper()
	p.mount(n)
	var args []string
	for _, a := range n.template.Spec.Containers[0].Args {
		args = append(args, p.translate(n, a))
	}
	cmd := exec.Command(n.binary, args...)
	cmd.Env, cmd.Dir = append(p.environment(n), "TMPDIR=/nonexistent"), "/"
	if err := n.Start(cmd); err != nil {
		p.Fatal(err)
	}
}

// stop ends a pod as Kubernetes does, and fails the test if it would be killed.
func (p *pods) stop(n *pod) {
	p.Helper()
	if err := n.Signal(syscall.SIGTERM); err != nil {
		p.Fatal(err)
	}
	grace := time.Duration(p.set.Spec.Template.Spec.TerminationGracePeriodSeconds) * time.Second
	select {
	case <-n.Exited():
	case <-time.After(grace):
		p.Fatalf("%s did not stop within %s", n.name, grace)
	}
	if !n.Cmd.ProcessState.Success() {
		p.Errorf("%s ended with %v", n.name, n.Cmd.ProcessState)
	}
}

// awaitReady waits until the start-up probe and then the readiness probe of a pod succeed.
func (p *pods) awaitReady(n *pod) {
	p.Helper()
	c := p.set.Spec.Template.Spec.Containers[0]
	for _, path := range []string{c.StartupProbe.HTTPGet.Path, c.ReadinessProbe.HTTPGet.Path} {
		poll.NoError(p, func() error {
			status, body := n.get(path)
			if !n.Runs() {
				p.Fatalf("%s ended: %v", n.name, n.Cmd.ProcessState)
			}
			return poll.Want(status == http.StatusOK, "%s does not pass the probe %s: %s", n.name, path, body)
		})
	}
}

// get returns what a pod answers to an HTTP request.
func (n *pod) get(path string) (status int, body string) {
	q, err := http.NewRequest(http.MethodGet, "http://"+n.at["http"]+path, nil)
	if err != nil {
		return 0, err.Error()
	}
	return n.ask(q, nil)
}

func (n *pod) ask(q *http.Request, settings *tls.Config) (status int, body string) {
	client := http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{TLSClientConfig: settings, DisableKeepAlives: true}}
	answer, err := client.Do(q)
	if err != nil {
		return 0, err.Error()
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		return 0, err.Error()
	}
	return answer.StatusCode, string(text)
}
