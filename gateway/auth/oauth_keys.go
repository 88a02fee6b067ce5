package auth

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/redact"
)

const (
	// keysTimeout is how long the token provider may take to send its keys.
	keysTimeout = 10 * time.Second
	// maxKeysBytes is the maximum size of the keys.
	maxKeysBytes = 1 << 20
	// keysRetryInterval is the minimum time between two attempts to fetch keys. Tokens with unknown keys can't cause more.
	keysRetryInterval = 10 * time.Second
)

// keySource has the public keys of the token provider: a JSON Web Key Set (RFC 7517), from a URL or a file. It fetches them
// for RefreshKeys, again after a while, and when none of them verifies a token. While that fails, the old ones count.
type keySource struct {
	location *url.URL
	refresh  time.Duration
	clock    clock.Clock
	log      zerolog.Logger
	// missing has the hashes of ids for which the keys were fetched in vain.
	missing recent[[sha256.Size]byte]

	mu       sync.Mutex
	keys     jose.JSONWebKeySet
	fetched  time.Time
	tried    time.Time
	failure  error         // of the last attempt
	fetching chan struct{} // closed when the attempt in progress ends; nil if there is none
}

func newKeySource(location, listener string, o Options) (*keySource, error) {
	const key = "sasl.oauthbearer.jwks.endpoint."
	u, err := url.Parse(location)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" && u.Scheme != "file" {
		return nil, fmt.Errorf("config %surl: want a URL with https, http or file", key)
	}
	refresh, err := strconv.ParseInt(ListenerConfig(o.Static, listener, OAuthBearer, key+"refresh.ms"), 10, 64)
	if err != nil || refresh <= 0 {
		return nil, fmt.Errorf("config %srefresh.ms: want a positive number", key)
	}
	return &keySource{location: u, refresh: time.Duration(min(refresh, int64(1e12))) * time.Millisecond, clock: o.Clock, log: o.Log}, nil
}

// find returns the keys that may have signed a token: the one with an id, or all if the token names none.
func (s *keySource) find(ctx context.Context, id string) ([]jose.JSONWebKey, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.clock.Now()
	found := s.lookup(id)
	if found != nil {
		if now.Sub(s.fetched) > s.refresh {
			s.fetchLocked(now)
		}
		return found, nil
	}
	done := s.fetchLocked(now)
	if done != nil {
		s.mu.Unlock()
		select {
		case <-done:
		case <-ctx.Done():
		}
		s.mu.Lock()
		if err := ctx.Err(); err != nil {
			return nil, fmt.Errorf("waiting for the keys of the token provider: %w", err)
		}
	}
	found, hash := s.lookup(id), sha256.Sum256([]byte(id))
	switch {
	case found != nil:
		return found, nil
	case s.failure != nil:
		return nil, fmt.Errorf("fetching the keys of the token provider: %w", s.failure)
	case done != nil:
		s.missing.add(hash)
	case !s.missing.has(hash): // clients give up after a LoginError, and the provider may have this key by now
		return nil, fmt.Errorf("the token is signed with an unknown key, and the provider's keys are fetched at most every %v",
			keysRetryInterval)
	}
	return nil, &LoginError{"the token is signed with a key that the token provider does not have"}
}

// fetchAgain tries to fetch the keys and waits for that. It reports false if that was tried just now, or ctx has ended.
func (s *keySource) fetchAgain(ctx context.Context) bool {
	s.mu.Lock()
	done := s.fetchLocked(s.clock.Now())
	s.mu.Unlock()
	if done == nil {
		return false
	}
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

// lookup returns the keys with an id, or all signing keys for "".
func (s *keySource) lookup(id string) []jose.JSONWebKey {
	if id != "" {
		return s.keys.Key(id)
	}
	return s.keys.Keys
}

// fetchLocked starts to fetch the keys, unless that was tried just now. It returns a channel that is closed when the attempt
// in progress ends, or nil.
func (s *keySource) fetchLocked(now time.Time) <-chan struct{} {
	if s.fetching != nil || !s.tried.IsZero() && now.Sub(s.tried) < keysRetryInterval {
		return s.fetching
	}
	done := make(chan struct{})
	s.tried, s.fetching = now, done
	go func() {
		keys, err := s.fetch(context.Background())
		s.mu.Lock()
		defer s.mu.Unlock()
		defer close(done)
		if s.fetching, s.failure = nil, err; err != nil {
			s.log.Warn().Err(err).Str("from", redact.URLs(s.location.String())).
				Msg("can't fetch the keys of the token provider; the old ones count")
			return
		}
		s.keys, s.fetched = keys, s.clock.Now()
	}()
	return done
}

// FetchesKeys reports whether a listener verifies tokens with the keys of a provider.
func (a *Authority) FetchesKeys() bool {
	return a.logins.anyTokens(func(t *tokens) bool { return t.keys != nil })
}

// RefreshKeys fetches the keys that are missing or due, for all listeners, and returns the failures.
func (a *Authority) RefreshKeys(ctx context.Context) (failures []error) {
	for _, t := range a.logins.allTokens() {
		if t.keys == nil {
			continue
		}
		if err := t.keys.fetchIfDue(ctx); err != nil {
			failures = append(failures, fmt.Errorf("the JWKS at %s is unusable: %w", redact.URLs(t.keys.location.String()), err))
		}
	}
	return failures
}

// fetchIfDue is independent of the attempts that tokens cause, and does not count towards keysRetryInterval. So if the provider starts
// just after the node, its first token is accepted.
func (s *keySource) fetchIfDue(ctx context.Context) error {
	s.mu.Lock()
	fetched, failure := s.fetched, s.failure
	s.mu.Unlock()
	if failure == nil && !fetched.IsZero() && s.clock.Now().Sub(fetched) <= s.refresh {
		return nil
	}
	keys, err := s.fetch(ctx)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fetched.Equal(fetched) { // or else a token has caused newer keys to be fetched
		s.keys, s.fetched, s.failure = keys, s.clock.Now(), nil
	}
	return nil
}

// fetch reads the keys from the URL or file.
func (s *keySource) fetch(ctx context.Context) (set jose.JSONWebKeySet, err error) {
	if s.location.Scheme != "file" {
		return DownloadKeys(ctx, s.location.String())
	}
	file, err := os.Open(s.location.Path)
	if err != nil {
		return set, err
	}
	return readKeys(file)
}

// readKeys reads and closes a JWKS.
func readKeys(source io.ReadCloser) (set jose.JSONWebKeySet, err error) {
	text, err := readBounded(source)
	if err != nil {
		return set, err
	}
	var listed struct{ Keys []json.RawMessage }
	if err := json.Unmarshal(text, &listed); err != nil {
		return set, fmt.Errorf("not a JSON Web Key Set: %w", err)
	}
	var unknown error
	for _, raw := range listed.Keys {
		var k jose.JSONWebKey
		if err := k.UnmarshalJSON(raw); err != nil { // RFC 7517, section 5: keys that are not understood are ignored
			unknown = err
		} else if k.IsPublic() && k.Use != "enc" {
			set.Keys = append(set.Keys, k)
		}
	}
	if len(set.Keys) == 0 {
		return set, errors.Join(errors.New("there is no public key for signatures in them"), unknown)
	}
	return set, nil
}

// DownloadKeys returns the public keys for signatures that a provider serves over HTTP. It is an error if there are none.
func DownloadKeys(ctx context.Context, location string) (set jose.JSONWebKeySet, err error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, location, nil)
	if err != nil {
		return set, withoutURL(err)
	}
	resp, err := NewProviderClient().Do(q)
	if err != nil {
		return set, withoutURL(err)
	}
	if resp.StatusCode != http.StatusOK {
		resp.Body.Close()
		return set, fmt.Errorf("the response is %s", resp.Status)
	}
	return readKeys(resp.Body)
}

// withoutURL removes the URL from an error, as it may contain a password.
func withoutURL(err error) error {
	var failed *url.Error
	if errors.As(err, &failed) {
		return failed.Err
	}
	return err
}
