package schemaflag

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
)

// No request is sent here.
func TestCredentialsGoOnlyToARegistryThatTheUserChose(t *testing.T) {
	const sasl = "bootstrap.servers=a.test:9092\nsecurity.protocol=SASL_SSL\nsasl.username=ann\nsasl.password=x\nschema.registry.url="
	for _, c := range []struct{ args, variable, properties, want string }{
		{"", "", "", "http://localhost:8080 derived"},
		{"--bootstrap a.test:19092,b.test:9092", "", "", "http://a.test:18080 derived"},
		{"--bootstrap nats://a.test:4222", "", "", "http://a.test:8080 derived"},
		{"--bootstrap nats://a.test:4223", "", "", "unknown"},
		{"--user ann", "", "", "http://localhost:8080 derived ann"},
		{"--user ann --bootstrap localhost:19092", "", "", "unknown"},
		{"--user ann --bootstrap a.test:9092", "", "", "http://a.test:8080 derived withheld"},
		{"--user ann --bootstrap a.test:9092 --tls-ca system", "", "", "https://a.test:8080 derived ann"},
		{"--user ann --registry https://r.test,http://s.test", "", "", "https://r.test,http://s.test withheld"},
		{"--user ann --registry r.test:1 --tls-ca system", "TROUPE_REGISTRY=s.test:1", "", "https://r.test:1 ann"},
		{"--user ann", "TROUPE_REGISTRY=http://bob:x@r.test", "", "http://bob:x@r.test"},
		{"", "TROUPE_OPERATOR=a.test:1", "", "http://a.test:1"},
		{"--bootstrap b.test:9092", "TROUPE_OPERATOR=a.test:1", "", "http://b.test:8080 derived"},
		{"", "", sasl + "https://a.test:8081", "https://a.test:8081 ann"},
		{"", "", sasl + "https://r.test", "https://r.test withheld"},
		{"", "", sasl + "https://r.test\nbasic.auth.user.info=bob:x", "https://r.test bob"},
		{"--registry https://s.test", "", "schema.registry.url=https://r.test\nbasic.auth.user.info=bob:x", "https://s.test"},
	} {
		name, value, _ := strings.Cut(c.variable, "=")
		args := strings.Fields(c.args)
		if c.properties != "" {
			args = append(args, "--client-config", savedAs(t, "client.properties", c.properties))
		}
		p, err := registryAccessOf(t, map[string]string{cli.PasswordVariable: "x", name: value}, args...).plan()
		got := p.config.URLs + map[bool]string{true: " derived"}[p.source == registryDerived] + " " + p.config.User +
			map[bool]string{true: "withheld"}[p.withheld != ""]
		if err != nil && strings.Contains(err.Error(), "is not known: give --registry") {
			got, err = "unknown", nil
		}
		if strings.TrimSpace(got) != c.want || err != nil {
			t.Errorf("%+v: got %q, %v; want %q", c, got, err, c.want)
		}
	}
}

func savedAs(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func registryAccessOf(t *testing.T, env map[string]string, args ...string) *Registry {
	t.Helper()
	s := cli.Shell{Err: io.Discard, Lookup: func(name string) (string, bool) { return env[name], env[name] != "" }}
	c, access := &cobra.Command{}, &Registry{}
	var r cli.Remote
	s.RemoteFlags(c, &r)
	AddRegistryFlag(c, &r, access)
	if err := c.ParseFlags(args); err != nil {
		t.Fatal(err)
	}
	return access
}
