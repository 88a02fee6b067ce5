package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"golang.org/x/text/encoding/unicode"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/cmd/troupe/schemaflag"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
)

func savedAs(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func registryAccessOf(t *testing.T, env map[string]string, args ...string) *schemaflag.Registry {
	t.Helper()
	s := cli.Shell{Err: io.Discard, Lookup: func(name string) (string, bool) { return env[name], env[name] != "" }}
	c, access := &cobra.Command{}, &schemaflag.Registry{}
	var r cli.Remote
	s.RemoteFlags(c, &r)
	schemaflag.AddRegistryFlag(c, &r, access)
	if err := c.ParseFlags(args); err != nil {
		t.Fatal(err)
	}
	return access
}

func TestSchemasOnANode(t *testing.T) {
	t.Parallel()
	kafka, address, _ := nodetest.Serve(t)
	env := map[string]string{"TROUPE_BOOTSTRAP": kafka, cli.RegistryVariable: address}
	payment := savedAs(t, "payment.avsc", `{"type": "record", "name": "Payment", "fields": [{"name": "id", "type": "long"},
		{"name": "note", "type": ["null", "string"], "default": null}]}`)
	got := runShell(t, env, "", "schema", "register", "payments-value", payment) +
		runShell(t, env, `{"id": 1, "note": "rent"}`, "produce", "payments", "--schema", "latest")
	if want := "produced 1 record to payments\n"; !strings.Contains(got, want) {
		t.Fatalf("got %q, want %q in it", got, want)
	}
	t.Run("input may have a byte-order mark, CRLF and blank lines", func(t *testing.T) {
		utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String("{\"id\":2,\"note\":\"ö\"}\r\n\r\n")
		got := runShell(t, env, utf16, "produce", "payments", "--schema", "latest") +
			runShell(t, env, "", "produce", "payments", "--schema", "latest", "--whole", savedAs(t, "one.json", utf16)) +
			runShell(t, env, "", "consume", "payments", "--decode", "--from", "1", "--until-end")
		want := strings.Repeat("produced 1 record to payments\n", 2) + strings.Repeat(`{"id":2,"note":{"string":"ö"}}`+"\n", 2)
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		got = runShell(t, env, "{\"id\":3,\"note\":\"\xf6\"}", "produce", "payments", "--schema", "latest")
		if want := "line 1: the value is not valid UTF-8"; !strings.Contains(got, want) {
			t.Errorf("got %q for Latin-1, want %q", got, want)
		}
	})
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != "/v1/metadata/id" {
			http.Error(w, "denied", http.StatusForbidden)
			return
		}
		fmt.Fprint(w, `{"scope":{"clusters":{"kafka-cluster":"other"}}}`)
	}))
	defer other.Close()
	t.Run("a derived registry must be the cluster's", func(t *testing.T) {
		for url, want := range map[string]bool{"http://" + address: true, other.URL: false} {
			registry, err := schemaclient.New(schemaclient.Config{URLs: url})
			if err != nil {
				t.Fatal(err)
			}
			if err := registryAccessOf(t, env).CheckCluster(t.Context(), registry); (err == nil) != want {
				t.Errorf("%s: got %v, want it accepted: %t", url, err, want)
			}
			registry.Close()
		}
	})
	t.Run("a failure of the registry skips no record", func(t *testing.T) {
		got := runShell(t, env, "", "consume", "payments", "--decode", "--skip-undecodable", "--until-end", "--registry", other.URL)
		if !strings.HasPrefix(got, "! troupe: can't decode the value at offset 0") || !strings.HasSuffix(got, "exit 1\n") {
			t.Errorf("got %q, want a failure at offset 0", got)
		}
	})
}
