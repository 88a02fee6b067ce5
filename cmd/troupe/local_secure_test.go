package main

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/test/long"
)

func TestASecureLocalClusterShowsHowToConnect(t *testing.T) {
	long.Test(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	port := freePort(t)
	w := localTown(t, "--secure", "--http-tls", "require", "--nodes", "1", "--data", dir, "--port", strconv.Itoa(port))
	lines, ready := w.until("ready bootstrap=")
	bootstrap, _, _ := strings.Cut(strings.TrimPrefix(ready, "ready bootstrap="), " ")
	login := filepath.Join(dir, "client.properties")
	if shown := strings.Join(lines, "\n"); !strings.Contains(shown, "troupe topic list --client-config "+login) {
		t.Errorf("got %s, want the command that connects", shown)
	}
	undrain := "cluster undrain 1 --operator " + localPorts{port}.address(1, cli.HTTPPort)
	for _, c := range []struct {
		env  map[string]string
		line string
		says string
	}{
		{nil, "topic create orders --client-config " + login, "created orders"},
		{map[string]string{"TROUPE_NEW_PASSWORD": "hunter2"}, "user add ann --client-config " + login, "added user ann"},
		{nil, "acl add ann read,write --topic orders --client-config " + login, "User:ann"},
		{map[string]string{"TROUPE_PASSWORD": "hunter2", "TROUPE_USER": "ann", "TROUPE_TLS_CA": filepath.Join(dir, "tls", "ca.pem")},
			"produce orders --bootstrap " + bootstrap, "produced 1 record to orders"},
		{map[string]string{"TROUPE_PASSWORD": "wrong", "TROUPE_USER": "ann", "TROUPE_TLS_CA": filepath.Join(dir, "tls", "ca.pem")},
			"produce orders --bootstrap " + bootstrap, "rejected the credentials of user ann"},
		{nil, "produce orders --bootstrap " + bootstrap, "the listener needs TLS"},
		{nil, undrain + " --client-config " + login, "in service"},
		{nil, undrain, "this listener requires TLS"},
		{nil, undrain + " --tls-ca system --client-config " + login, "signed by an authority that this client does not know"},
		{map[string]string{"TROUPE_PASSWORD": "hunter2", "TROUPE_USER": "ann", "TROUPE_TLS_CA": filepath.Join(dir, "tls", "ca.pem")},
			undrain, "an administrator can grant the permission with `troupe acl add`"},
		{nil, "token create --out " + filepath.Join(dir, "job") + " --client-config " + login, "created token"},
		{nil, "topic list --client-config " + filepath.Join(dir, "job"), "orders"},
	} {
		if out := runShell(t, c.env, "hello\n", strings.Fields(c.line)...); !strings.Contains(out, c.says) ||
			strings.Contains(out, "hunter2") {
			t.Errorf("troupe %s: got %s, want %q", c.line, out, c.says)
		}
	}
	for _, name := range []string{"client.properties", "users", "job"} {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v; want a file that only its owner can read", name, info, err)
		}
	}
}

func TestASecureLocalClusterStaysSecure(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "users"), []byte("admin:hunter2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out := runShell(t, nil, "", "local", "--nodes", "1", "--data", dir, "--port", strconv.Itoa(freePort(t)))
	if !strings.Contains(out, "add --secure") {
		t.Errorf("got %s, want a refusal: without a login, nobody has any rights in this cluster", out)
	}
}
