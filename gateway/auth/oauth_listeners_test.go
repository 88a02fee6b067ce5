package auth

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func TestEachListenerVerifiesTokensByItsOwnConfigs(t *testing.T) {
	p, keys := newProvider(t, "1"), filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(keys, p.keys(), 0o600); err != nil {
		t.Fatal(err)
	}
	static := map[string]string{
		"sasl.oauthbearer.expected.audience":                                "kafka",
		"listener.name.wiki.oauthbearer.sasl.oauthbearer.expected.audience": "wiki",
		"listener.name.any.sasl.oauthbearer.expected.audience":              "",
		"listener.name.any.sasl.oauthbearer.allow.unverified.audience":      "true",
	}
	for _, listener := range []string{"wiki", "any", "usual"} {
		static["listener.name."+listener+".oauthbearer.sasl.oauthbearer.jwks.endpoint.url"] = "file://" + keys
	}
	a := newTokenAuthority(t, clock.NewVirtual(time.Unix(0, 0)), static)
	for _, audience := range []string{"wiki", "kafka"} {
		token := p.token(map[string]any{"sub": "ann", "exp": 60, "aud": audience})
		for listener, want := range map[string]bool{"WIKI": audience == "wiki", "USUAL": audience == "kafka", "ANY": true, "OTHER": false} {
			done := false
			e, err := a.Begin(listener, OAuthBearer, netip.Addr{})
			if err == nil {
				_, done, err = e.Step(t.Context(), []byte("n,,\x01auth=Bearer "+token+"\x01\x01"))
			}
			if got := done && err == nil; got != want {
				t.Errorf("a token for %s at %s: got accepted %v (%v), want %v", audience, listener, got, err, want)
			}
		}
		if _, err := a.LoginWithToken(t.Context(), token); err == nil {
			t.Errorf("a token for %s over HTTP: got it accepted, want it rejected", audience)
		}
	}
	static["sasl.oauthbearer.allow.unverified.issuer"] = "false"
	if _, err := New(Options{Image: metadatatest.New(t).Image, Static: static}); err == nil || !strings.Contains(err.Error(),
		"expected.issuer") {
		t.Errorf("without an issuer: got %v, want an error that names the config", err)
	}
}
