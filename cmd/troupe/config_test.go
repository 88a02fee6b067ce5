package main

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestHTTPRequiresTLSWhereAllKafkaClientsNeedItAndAuthenticate(t *testing.T) {
	t.Parallel()
	tls := " --tls " + filepath.Join(newSite(t).dir, "tls")
	for args, want := range map[string]string{
		"--kafka SASL_SSL=:1" + tls:                                                "require",
		"--kafka :1 --set ssl.client.auth=required" + tls:                          "require",
		"--kafka SASL_SSL=:1 --http-tls accept" + tls:                              "accept",
		"--kafka SASL_SSL=:1 --kafka PLAINTEXT=:2" + tls:                           "accept",
		"--kafka :1" + tls:                                                         "accept",
		"--kafka A=:1 --set listener.security.protocol.map=A:SASL_PLAINTEXT" + tls: "accept",
		"--kafka SASL_SSL=:1":                                                      "accept",
	} {
		out := runShell(t, nil, "", append([]string{"config", "--data", t.TempDir()}, strings.Fields(args)...)...)
		if !strings.Contains(strings.Join(strings.Fields(out), " "), " http-tls "+want+" ") {
			t.Errorf("%s: got %s, want http-tls %s", args, out, want)
		}
	}
}

func TestConfigShowsAddressesAsTheyWereTyped(t *testing.T) {
	shown := runShell(t, nil, "", "config", "--json", "--kafka", "[::1]:9092", "--http", "[::1]:8080", "--nats", "OFF")
	for _, want := range []string{`"value": "[::1]:9092"`, `"value": "[::1]:8080"`, `"value": "OFF"`} {
		if !strings.Contains(shown, want) {
			t.Errorf("there is no %s in\n%s", want, shown)
		}
	}
}

func TestConfigHidesSecrets(t *testing.T) {
	for _, how := range [][]string{nil, {"--json"}, {"--all"}, {"--all", "--json"}} {
		shown := runShell(t, nil, "", append([]string{"config", "--set", "ssl.keystore.key=hunter2",
			"--set", `listener.name.x.plain.sasl.jaas.config=PlainLoginModule required user_ann="hunter2";`}, how...)...)
		if strings.Contains(shown, "hunter2") || strings.Count(shown, "[hidden]") != 2 {
			t.Errorf("%v: want two hidden values and no secret in\n%s", how, shown)
		}
	}
}
