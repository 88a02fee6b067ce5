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

	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/schema"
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

func registryAccessOf(t *testing.T, env map[string]string, args ...string) *registryAccess {
	t.Helper()
	s := shell{err: io.Discard, lookup: func(name string) (string, bool) { return env[name], env[name] != "" }}
	c, access := &cobra.Command{}, &registryAccess{}
	var r remote
	s.remoteFlags(c, &r)
	registryFlag(c, &r, access)
	if err := c.ParseFlags(args); err != nil {
		t.Fatal(err)
	}
	return access
}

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
		p, err := registryAccessOf(t, map[string]string{passwordVariable: "x", name: value}, args...).plan()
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

func TestSchemaFilesAreReadAsPeopleSaveThem(t *testing.T) {
	const text = "{\"type\": \"enum\",\n\"doc\": \"Größe\"}\n"
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(windows)
	for _, saved := range []string{text, "\ufeff" + windows, utf16} {
		for _, name := range []string{"-", savedAs(t, "size.json", saved)} {
			got, err := new(schemaFile).read(strings.NewReader(saved), []string{"s", name})
			if err != nil || got.Text != text || got.Type != schema.Avro {
				t.Errorf("%q in %s: got %+v, %v; want %q as Avro", saved, name, got, err, text)
			}
		}
	}
	if got, err := new(schemaFile).read(strings.NewReader("\"Gr\xf6\xdfe\""), []string{"s", "-"}); err == nil {
		t.Errorf("got %+v for Latin-1, want an error", got)
	}
}

func TestReferencesMayContainColons(t *testing.T) {
	for text, want := range map[string]string{
		"shop.Money:money:1":                   "{shop.Money money 1} true",
		"https://a.test:1/m.json:money:latest": "{https://a.test:1/m.json money -1} true",
		"m.proto::.staging:money:2":            "{m.proto :.staging:money 2} true",
		"money:1":                              "{  0} false",
		"a:money:0":                            "{  0} false",
	} {
		if r, ok := parseReference(text); fmt.Sprint(r, ok) != want {
			t.Errorf("%s: got %v %t, want %s", text, r, ok, want)
		}
	}
}

func TestSchemasOnANode(t *testing.T) {
	t.Parallel()
	kafka, address, _ := nodetest.Serve(t)
	env := map[string]string{"TROUPE_BOOTSTRAP": kafka, registryVariable: address}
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
			if err := registryAccessOf(t, env).checkCluster(t.Context(), registry); (err == nil) != want {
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
