package auth

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

func TestRefreshFetchesKeysAheadAndNeverDelaysAToken(t *testing.T) {
	p, k, path := newProvider(t, "1"), clock.NewVirtual(time.Now()), filepath.Join(t.TempDir(), "keys")
	configs := map[string]string{"sasl.oauthbearer.jwks.endpoint.url": "file://" + path}
	early, late := newTokenAuthority(t, k, configs), newTokenAuthority(t, k, configs)
	publish := func(keys []byte) {
		if err := os.WriteFile(path, keys, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	refresh := func(a *Authority, want int) {
		t.Helper()
		if got := a.RefreshKeys(t.Context()); len(got) != want {
			t.Errorf("got the failures %v, want %d", got, want)
		}
	}
	authenticate := func(a *Authority) {
		t.Helper()
		if _, err := a.LoginWithToken(t.Context(), p.token(map[string]any{"sub": "ann", "exp": k.Now().Unix() + 60})); err != nil {
			t.Errorf("got %v, want the token accepted", err)
		}
	}
	refresh(early, 1)
	publish(p.keys())
	authenticate(early)

	refresh(late, 0)
	publish(nil)
	refresh(late, 0)
	k.Advance(2 * time.Hour)
	refresh(late, 1)
	authenticate(late)
}
