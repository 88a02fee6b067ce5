package serve

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/troupe/troupe/cmd/troupe/cli"
)

const (
	saslProperties  = "listeners=SASL_SSL://:9094\n"
	mixedProperties = "listeners=PLAINTEXT://localhost:9092,SASL_SSL://:9094\n"
	sslProperties   = "listeners=SSL://:9094\n"
)

// weakenings has variables that remove a protection from a file, with a part of its name.
var weakenings = []struct{ file, setting, value, lost string }{
	{saslProperties + "advertised.listeners=SASL_SSL://a:9094", "kafka", "0.0.0.0:9092", "authentication of Kafka"},
	{saslProperties, "kafka", "SASL_PLAINTEXT=:9094", "TLS for Kafka"},
	{saslProperties, "kafka", "SASL_SSL=:9094,:9092", "authentication of Kafka"},
	{saslProperties, "kafka", "\r", "authentication of Kafka"},
	{mixedProperties, "kafka", "localhost:9092", "authentication of Kafka"},
	{mixedProperties, "kafka", ":9092,SASL_SSL=:9094", "authentication of Kafka"},
	{"kafka: [':1', 'SASL_SSL=:2']", "kafka", ":2,SASL_SSL=:1", "authentication of Kafka"},
	{sslProperties, "kafka", "0.0.0.0:9092", "TLS for Kafka"},
	{"tls: d", "kafka", "PLAINTEXT=:9092", "TLS for Kafka"},
	{"tls: d\nkafka: A=:1\nset: {listener.name.a.ssl.client.auth: required}", "kafka", ":1", "authentication of Kafka"},
	{"tls: d", "tls", " ", "TLS for HTTP"},
	{"tls: d", "peer-tls", "accept", "between nodes"},
	{"tls: d\npeer-tls: accept", "peer-tls", "off", "between nodes"},
	{"tls: d\nhttp-tls: require", "http-tls", "accept", "TLS for HTTP"},
	{"nats-auth: on", "nats-auth", "auto", "NATS"},
	{saslProperties, "nats-auth", "optional", "NATS"},
	{saslProperties, "super-users", "ann;ANONYMOUS", "anonymous"},
	{"admin-anywhere: false", "admin-anywhere", "true", "/admin"},
	{"anonymous-recovery: false", "anonymous-recovery", "true", "recovery"},
	{"set: {listeners: 'SASL_SSL://:1'}", "set", "listeners=SSL://:1", "authentication of Kafka"},
	{saslProperties, "set", "listener.security.protocol.map=SASL_SSL:SSL", "authentication of Kafka"},
	{sslProperties + "ssl.client.auth=required", "set", "listener.name.ssl.ssl.client.auth=requested", "authentication of Kafka"},
	{saslProperties, "set", "authorizer.mode=record", "ACLs"},
	{saslProperties + "authorizer.class.name=A", "set", "authorizer.class.name=", "ACLs"},
	{"authorizer.mode=on", "set", "allow.everyone.if.no.acl.found=true", "allow.everyone"},
	{saslProperties, "set", "sasl.oauthbearer.unsecured.tokens=TRUE", "unsecured"},
	{saslProperties, "set", "listener.name.a.oauthbearer.sasl.oauthbearer.unsecured.tokens=true", "unsecured"},
	{saslProperties, "set", "sasl.oauthbearer.allow.unverified.audience=true", "audience"},
	{saslProperties + "sasl.oauthbearer.expected.issuer=a", "set", "sasl.oauthbearer.expected.issuer=", "issuer"},
	{saslProperties + "authorizer.max.staleness.ms=60000", "set", "authorizer.max.staleness.ms=0", "staleness"},
	{saslProperties + "connections.max.reauth.ms=60000", "set", "listener.name.sasl_ssl.plain.connections.max.reauth.ms=0", "reauth"},
}

func TestVariableThatWeakensTheFileIsRejectedWithRemediesThatWork(t *testing.T) {
	for _, c := range weakenings {
		name := cli.Variable(c.setting)
		_, err := resolved(t, nil, map[string]string{name: c.value}, c.file)
		if err == nil || !cli.IsMisuse(err) || !strings.Contains(err.Error(), c.lost) || !strings.Contains(err.Error(), "-e "+name+"=)") {
			t.Errorf("%s=%q over %q: got %v, want a misuse with %q and the remedy", name, c.value, c.file, err, c.lost)
		}
		if _, err := resolved(t, nil, map[string]string{name: ""}, c.file); err != nil {
			t.Errorf("an empty %s over %q: got %v, want no error", name, c.file, err)
		}
		if _, err := resolved(t, []string{"--" + c.setting + "=" + c.value}, map[string]string{name: c.value}, c.file); err != nil {
			t.Errorf("--%s=%q over %q: got %v, want no error", c.setting, c.value, c.file, err)
		}
	}
}

func TestOnlyVariablesThatWeakenTheFileAreNamed(t *testing.T) {
	const image = "DATA=/var/lib/troupe KAFKA=0.0.0.0:9092 HTTP=0.0.0.0:8080"
	const chart = "KAFKA=INTERNAL=:9092,EXTERNAL=:9094 TLS=d PEER_TLS=accept NATS_AUTH=optional SUPER_USERS=ANONYMOUS"
	for _, c := range []struct{ file, variables, flags, want string }{
		{"listeners=PLAINTEXT://localhost:1\nlog.dirs=/a", image, "", ""},
		{"tls: d\nhttp-tls: require\nset: {ssl.client.auth: required}", image, "", ""},
		{"kafka-advertise: EXTERNAL=a:1", chart, "--set=listener.security.protocol.map=INTERNAL:SASL_SSL,EXTERNAL:SASL_SSL", ""},
		{saslProperties, "KAFKA=SASL_SSL=:1 SUPER_USERS=ann SET=num.partitions=3", "", ""},
		{saslProperties, "KAFKA=A=:1 SET=listener.security.protocol.map=A:SASL_SSL", "", ""},
		{saslProperties, "NATS=off NATS_AUTH=off ANONYMOUS_RECOVERY=true", "", ""},
		{mixedProperties, "KAFKA=localhost:1,SASL_SSL=:2", "", ""},
		{mixedProperties, "KAFKA=SASL_SSL=:9092", "", ""},
		{"tls: d", "TLS=other", "", ""},
		{"peer-tls: require", "TLS=d PEER_TLS=off", "", "TROUPE_PEER_TLS"},
		{"listener.security.protocol.map=A:SSL", "KAFKA=A=:1 SET=listener.security.protocol.map=A:PLAINTEXT", "", "TROUPE_SET"},
		{saslProperties, image + " SET=num.partitions=3", "", "TROUPE_KAFKA"},
		{sslProperties, image + " SET=listener.security.protocol.map=SSL:PLAINTEXT", "", "TROUPE_KAFKA and TROUPE_SET"},
	} {
		env := map[string]string{}
		for pair := range strings.FieldsSeq(c.variables) {
			name, value, _ := strings.Cut(pair, "=")
			env["TROUPE_"+name] = value
		}
		got := ""
		if _, err := resolved(t, strings.Fields(c.flags), env, c.file); err != nil {
			got, _, _ = strings.Cut(err.Error(), " would remove")
		}
		if got != c.want {
			t.Errorf("%s over %q: got %q, want %q", c.variables, c.file, got, c.want)
		}
	}
}

func TestEverySettingIsClassifiedByWhetherItProtects(t *testing.T) {
	// These may name other addresses, credentials or providers, but none turns authentication or TLS off.
	harmless := strings.Fields(`config node-id data rack seeds kafka-advertise http http-hosts pprof peer peer-advertise nats nats-routes
		nats-routes-advertise nats-websocket nats-connections nats-origins openid-issuer openid-client openid-secret openid-scopes users
		log-level log-format memory memory-limit commit-log-size object-store restore-from restore-skip
		restore-allow-gaps restore-read-only`)
	examples := map[string]bool{}
	for _, c := range weakenings {
		examples[c.setting] = true
	}
	f := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	new(settings).declare(f)
	for _, name := range settingNames(f) {
		if slices.Contains(harmless, name) == examples[name] {
			t.Errorf("--%s: want it either in harmless, or in weakenings, protectingSettings and node.Options.LostProtections", name)
		}
	}
}
