//go:build e2e

package kubernetes

import (
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

var firstPort = flag.Int("chart.port", 0, "the first of three `ports` for etcd and the API server; 0 chooses free ones")

// patience is a deadline that only a hang reaches.
const patience = 5 * time.Minute

// Paths of the release's objects in the API.
const (
	podsPath = "/api/v1/namespaces/streams/pods"
	setPath  = "/apis/apps/v1/namespaces/streams/statefulsets/troupe"
)

// controlPlane is etcd, an API server and a controller manager, on loopback. It has no scheduler and no machines.
type controlPlane struct {
	*testing.T
	dir, url, token string
	client          *http.Client
}

func startControlPlane(t *testing.T) *controlPlane {
	t.Helper()
	for _, name := range []string{"helm", "etcd", "kube-apiserver", "kube-controller-manager"} {
		if _, err := exec.LookPath(name); err != nil {
			t.Fatalf("%v; install it from helm.sh, etcd.io or kubernetes.io, or all four with `conda create -p DIR -c conda-forge "+
				"kubernetes-helm etcd kubernetes-server`, and add DIR/bin to PATH", err)
		}
	}
	at := ports.Free(t, 3)
	for i := 0; *firstPort != 0 && i < len(at); i++ {
		at[i] = fmt.Sprintf("127.0.0.1:%d", *firstPort+i)
	}
	c := &controlPlane{T: t, dir: t.TempDir(), url: "https://" + at[2], token: rand.Text()}
	makeCertificates(t, program.Troupe(t), c.dir)
	c.client = &http.Client{Timeout: patience, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: readCA(t, c.dir)}}}
	c.writeCredentials()
	store, peers := "http://"+at[0], "http://"+at[1]
	c.launch("etcd", "--data-dir=data", "--listen-client-urls="+store, "--advertise-client-urls="+store, "--listen-peer-urls="+peers,
		"--initial-advertise-peer-urls="+peers, "--initial-cluster=default="+peers)
	_, port, _ := net.SplitHostPort(at[2])
	server := c.launch("kube-apiserver", "--etcd-servers="+store, "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
		"--secure-port="+port, "--endpoint-reconciler-type=none", "--service-cluster-ip-range=192.0.2.0/24",
		"--tls-cert-file="+certificates.NodeFile, "--tls-private-key-file="+certificates.NodeKeyFile, "--token-auth-file=tokens.csv",
		"--service-account-issuer=test", "--service-account-key-file="+certificates.NodeFile,
		"--service-account-signing-key-file="+certificates.NodeKeyFile, "--disable-admission-plugins=ServiceAccount",
		"--enable-priority-and-fairness=false", "--watch-cache=false")
	poll.NoError(t, func() error {
		status, text := c.send(http.MethodGet, "/readyz", "")
		if !server.Runs() {
			t.Fatalf("the API server has ended: %s", text)
		}
		return poll.Want(status == http.StatusOK, "the API server does not start: %s", text)
	})
	c.launch("kube-controller-manager", "--kubeconfig=kubeconfig", "--secure-port=0", "--leader-elect=false",
		"--controllers=statefulset,job,disruption,garbagecollector")
	c.call(http.MethodPost, "/api/v1/namespaces",
		`{"metadata": {"name": "streams", "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`, nil)
	return c
}

func (c *controlPlane) writeCredentials() {
	for name, text := range map[string]string{
		"tokens.csv": c.token + ",test,test,system:masters\n",
		"kubeconfig": fmt.Sprintf(`{"apiVersion": "v1", "kind": "Config", "current-context": "test",
			"clusters": [{"name": "test", "cluster": {"server": %q, "certificate-authority": %q}}],
			"users": [{"name": "test", "user": {"token": %q}}],
			"contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": "streams"}}]}`,
			c.url, certificates.AuthorityFile, c.token),
	} {
		if err := os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o600); err != nil {
			c.Fatal(err)
		}
	}
}

// launch starts a program with nothing of the user's environment, which could name another cluster.
func (c *controlPlane) launch(name string, args ...string) *process.Child {
	c.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Env = c.dir, []string{"HOME=" + c.dir, "KUBECONFIG=" + filepath.Join(c.dir, "kubeconfig")}
	return process.Launch(c, cmd)
}

// send sends a request to the API server. The status is 0 if there is no response.
func (c *controlPlane) send(method, path, body string) (status int, text string) {
	q, err := http.NewRequestWithContext(c.Context(), method, c.url+path, strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	q.Header.Set("Authorization", "Bearer "+c.token)
	q.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		q.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := c.client.Do(q)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	all, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(all)
}

// call sends a request that must succeed, and decodes the response unless result is nil.
func (c *controlPlane) call(method, path, body string, result any) {
	c.Helper()
	status, text := c.send(method, path, body)
	if status/100 != 2 {
		c.Fatalf("%s %s: got %d %s, want success", method, path, status, text)
	}
	if result == nil {
		return
	}
	if err := json.Unmarshal([]byte(text), result); err != nil {
		c.Fatalf("%s %s: %v", method, path, err)
	}
}
