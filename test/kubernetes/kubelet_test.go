//go:build e2e

package kubernetes

import (
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// kubelet runs the pods of a control plane as processes, and reports their status. It acts only while the test waits.
type kubelet struct {
	*controlPlane
	pods *pods
	// binaries has the program of each image.
	binaries map[string]string
	states   map[string]*podState // by name, for the pods of the StatefulSet that exist
	// replaced has the names of the pods that the controller has replaced, and checks the output of the last hook.
	replaced []string
	checks   string
}

type podState struct {
	uid string
	// off means that the pod's machine is down. started means that the startup probe has passed.
	off, running, started, ready bool
}

type podObject struct {
	template
	Status struct{ Phase string }
}

// await runs the pods until a condition holds.
func (k *kubelet) await(what string, holds func() bool) {
	k.Helper()
	for until := time.Now().Add(patience); ; time.Sleep(500 * time.Millisecond) {
		if k.sync(); holds() {
			return
		}
		if time.Now().After(until) {
			k.Fatalf("waiting until %s: no success within %s", what, patience)
		}
	}
}

// sync makes the processes and the pods' status agree with the API server once.
func (k *kubelet) sync() {
	k.Helper()
	var list struct{ Items []podObject }
	k.call(http.MethodGet, podsPath, "", &list)
	for _, n := range k.pods.nodes {
		i := slices.IndexFunc(list.Items, func(o podObject) bool { return o.Metadata.Name == n.name })
		if s := k.states[n.name]; s != nil && (i < 0 || s.uid != list.Items[i].Metadata.UID) {
			k.remove(n)
		}
		if i >= 0 {
			k.syncNode(n, list.Items[i])
		}
	}
	for _, o := range list.Items {
		if o.Metadata.Labels["job-name"] != "" && o.Status.Phase == "Pending" {
			k.runJob(o)
		}
	}
}

// remove stops the process of a pod that was deleted, which must not happen while another one is not ready.
func (k *kubelet) remove(n *pod) {
	k.Helper()
	k.halt(n)
	delete(k.states, n.name)
	k.replaced = append(k.replaced, n.name)
	for name, s := range k.states {
		if !s.ready {
			k.Errorf("%s was deleted while %s was not ready, want one pod at a time", n.name, name)
		}
	}
}

// halt stops the process of a pod. The next sync starts it again, unless its machine is off.
func (k *kubelet) halt(n *pod) {
	k.Helper()
	s := k.states[n.name]
	if s.running {
		k.pods.stop(n)
	}
	s.running, s.started = false, false
}

func (k *kubelet) syncNode(n *pod, o podObject) {
	k.Helper()
	if k.states[n.name] == nil {
		k.states[n.name] = &podState{uid: o.Metadata.UID}
	}
	s, c := k.states[n.name], o.Spec.Containers[0]
	if !s.running && !s.off {
		n.template, n.binary, s.running = o.template, k.binaries[c.Image], true
		k.pods.start(n)
	}
	if s.running && !n.Runs() {
		k.Fatalf("%s ended: %v", n.name, n.Cmd.ProcessState)
	}
	passes := func(path string) bool {
		status, _ := n.get(path)
		return status == http.StatusOK
	}
	s.started = s.started || s.running && passes(c.StartupProbe.HTTPGet.Path)
	if ready := s.started && passes(c.ReadinessProbe.HTTPGet.Path); ready != s.ready || o.Status.Phase == "Pending" {
		s.ready = ready
		k.report(o, fmt.Sprintf(`{"phase": "Running", "conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}]}`,
			map[bool]string{true: "True", false: "False"}[ready], time.Now().UTC().Format(time.RFC3339)))
	}
}

// runJob runs the pod of a hook to its end.
func (k *kubelet) runJob(o podObject) {
	k.Helper()
	c := o.Spec.Containers[0]
	args := k.pods.local.Replace(strings.Join(c.Args, " "))
	if strings.Contains(args, ".svc") {
		k.Fatalf("%s has the arguments %s, want only the names of pods", o.Metadata.Name, args)
	}
	cmd := exec.Command(k.binaries[c.Image], strings.Fields(args)...)
	cmd.Env = []string{}
	out, err := cmd.CombinedOutput()
	k.checks = string(out)
	k.report(o, fmt.Sprintf(`{"phase": %q}`, map[bool]string{true: "Succeeded", false: "Failed"}[err == nil]))
}

// report sets the status of a pod, unless it has been deleted or replaced meanwhile.
func (k *kubelet) report(o podObject, status string) {
	k.Helper()
	code, text := k.send(http.MethodPatch, podsPath+"/"+o.Metadata.Name+"/status",
		fmt.Sprintf(`{"metadata": {"uid": %q}, "status": %s}`, o.Metadata.UID, status))
	if code != http.StatusOK && code != http.StatusNotFound && !strings.Contains(text, "uid") {
		k.Fatalf("setting the status of %s: got %d %s, want success", o.Metadata.Name, code, text)
	}
}

// helm runs Helm while the pods run.
func (k *kubelet) helm(args ...string) error {
	k.Helper()
	k.checks = ""
	helm := k.launch("helm", args...)
	k.await("Helm exits", func() bool { return !helm.Runs() })
	if helm.Wait() != nil {
		return fmt.Errorf("helm %s: %s%s", strings.Join(args, " "), helm.Log(), k.checks)
	}
	return nil
}
