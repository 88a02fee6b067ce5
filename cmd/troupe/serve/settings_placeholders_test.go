package serve

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
)

func TestPlaceholderInASecretIsResolvedOrStopsTheStart(t *testing.T) {
	const jaas = `PlainLoginModule required user_ann="${env:PW}";`
	users := t.TempDir() + "/users"
	if err := os.WriteFile(users, []byte("ann:${env:PW}\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, source := range map[string]struct {
		args           []string
		variable, file string
	}{
		"properties": {file: "listener.name.a.plain.sasl.jaas.config=" + jaas},
		"YAML":       {file: "set:\n  sasl.jaas.config: " + jaas},
		"variable":   {variable: "sasl.jaas.config=" + jaas},
		"flag":       {args: []string{"--set", "sasl.jaas.config=" + jaas}, file: "sasl.jaas.config=${env:OVERRIDDEN}"},
		"users":      {args: []string{"--users", users}},
	} {
		secrets := func(listed string) (string, error) {
			args := append(source.args, "--set=config.providers="+listed, "--set=config.providers.env.param.allowlist.pattern=PW")
			s, err := resolved(t, args, map[string]string{"PW": "s3cret", "TROUPE_SET": source.variable}, source.file)
			if err != nil {
				return "", err
			}
			o, err := s.node(io.Discard)
			if o.Users != nil {
				return fmt.Sprint(o.Users()), err
			}
			return fmt.Sprint(o.Static), err
		}
		if got, err := secrets("env"); err != nil || !strings.Contains(got, "s3cret") {
			t.Errorf("%s: got %s, %v, want the variable's value", name, got, err)
		}
		if _, err := secrets("file"); !strings.Contains(fmt.Sprint(err), "unresolved placeholder") {
			t.Errorf("%s without the provider: got %v, want an unresolved placeholder", name, err)
		}
	}
}

func TestPlaceholdersOfPropertiesBecomeSettingsButMoveNoData(t *testing.T) {
	t.Chdir(t.TempDir())
	const file = "config.providers=env\nnode.id=${env:N}\nlisteners=PLAINTEXT://:${env:N}\nlog.dirs=d${env:N}"
	for _, want := range []string{"7 [PLAINTEXT=:7] [d7]", "7 [PLAINTEXT=:7] [d${env:N}]"} {
		s, err := resolved(t, nil, map[string]string{"N": "7"}, file)
		if got := fmt.Sprint(s.nodeID, s.kafka, s.data); err != nil || got != want {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
		if err := os.MkdirAll("d${env:N}", 0o700); err != nil {
			t.Fatal(err)
		}
	}
}

func TestSettingsThatDoNotDoWhatTheySayAreWarnedOf(t *testing.T) {
	for file, want := range map[string]int{
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer": 0,

		"authorizer.class.name=":                            0,
		"client.quota.callback.class=com.example.A":         1,
		"sasl.jaas.config=com.example.A required a=s3cret;": 1,
		"super.users=User:${env:A}":                         1,
		"ssl.keystore.password=${s3cret:A}":                 1,
		"rack: ${env:A}":                                    1,
	} {
		s, err := resolved(t, nil, nil, file)
		if got := s.warnings(); err != nil || len(got) != want || strings.Contains(fmt.Sprint(got), "s3cret") {
			t.Errorf("%s: got %q, %v, want %d warnings, and no secret", file, got, err, want)
		}
	}
}
