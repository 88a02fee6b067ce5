package clientconfig

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func TestClientCredentialsHaveTheNamesOfJavaAndLibrdkafka(t *testing.T) {
	const shared = "security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\n@token.endpoint.url=https://idp.example/token\n"
	want := &Config{TLS: true, Mechanism: "OAUTHBEARER", User: "ann", Password: "p", TokenURL: "https://idp.example/token", Scope: "s",
		Extensions: "a=1,b=2"}
	for _, text := range []string{
		`sasl.jaas.config=M required clientId='ann' clientSecret='p' scope='s' extension_a='1' extension_b='2';`,
		"@client.credentials.client.id=ann\n@client.credentials.client.secret=p\n@scope=s\n" +
			`sasl.jaas.config=M required extension_a="1" extension_b="2";`,
		"@method=oidc\n@client.id=ann\n@client.secret=p\n@scope=s\n@extensions=a=1,b=2",
	} {
		got, err := parseSource(strings.ReplaceAll(shared+text, "@", "sasl.oauthbearer."))
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, %v, want %+v", text, got, err, want)
		}
	}
}

func TestUnsupportedAuthenticationOfASourceIsNamed(t *testing.T) {
	for text, want := range map[string]string{
		"GSSAPI":      `"GSSAPI" is not supported`,
		"OAUTHBEARER": "only the client credentials grant",
		"AWS_MSK_IAM\nsasl.jaas.config=M required awsRoleArn='r';": "awsRoleArn is not supported",
	} {
		_, err := parseSource("security.protocol=SASL_SSL\nsasl.mechanism=" + text)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q in it", text, err, want)
		}
	}
}
