package auth

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// newListenerTokens returns a verifier for each listener that has OAuth configs of its own. All share one limit for parsing.
func newListenerTokens(o Options, parsing slots) (map[string]*tokens, error) {
	all := map[string]*tokens{}
	for name := range o.Static {
		rest, ofListener := strings.CutPrefix(strings.ToLower(name), "listener.name.")
		listener, key, _ := strings.Cut(rest, ".")
		if !ofListener || !strings.Contains(key, "sasl.oauthbearer.") || all[listener] != nil {
			continue
		}
		t, err := newTokens(o, listener, parsing)
		if err != nil {
			return nil, fmt.Errorf("listener %s: %w", listener, err)
		}
		all[listener] = t
	}
	return all, nil
}

func (l *logins) tokensOf(listener string) *tokens {
	return cmp.Or(l.listenerTokens[strings.ToLower(listener)], l.tokens)
}

func (l *logins) allTokens() []*tokens {
	return slices.AppendSeq([]*tokens{l.tokens}, maps.Values(l.listenerTokens))
}

// anyTokens reports whether something holds for one of the verifiers.
func (l *logins) anyTokens(holds func(*tokens) bool) bool {
	return slices.ContainsFunc(l.allTokens(), holds)
}
