package configs

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

func TestDescribedURLsHaveNoCredentials(t *testing.T) {
	static := map[string]string{
		"sasl.oauthbearer.jwks.endpoint.url":  "https://secret@a.test/keys",
		"sasl.oauthbearer.token.endpoint.url": "https://a.test/token?key=secret",
		"sasl.oauthbearer.expected.issuer":    "https://ann:secret@a.test",
		LinkTokenURLs:                         "https://a.test,https://ann:secret@b.test",
	}
	for name := range static {
		v := Resolve(msg.BrokerResource, name, Layers{Static: static})
		if got := *v.Value + " " + *v.Synonyms[0].Value; strings.Contains(got, "secret") || !strings.Contains(got, "a.test") {
			t.Errorf("%s: got %s, want the host without the secret", name, got)
		}
	}
}
