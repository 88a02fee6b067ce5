//go:build e2e

package lint

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// protocols are peers: each decodes requests, calls gateway/broker, and encodes the result.
var protocols = []string{"gateway/kafka", "gateway/nats", "gateway/http"}

// inProcessKafka is how the console administers the cluster. It is the only way from one protocol into another.
const inProcessKafka = "gateway/kafka/inprocess"

// TestNoProtocolImportsAnother also follows imports through the packages that belong to no protocol.
func TestNoProtocolImportsAnother(t *testing.T) {
	imports := map[string][]string{}
	for _, s := range sources(t) {
		for _, path := range s.imports {
			if ours, ok := strings.CutPrefix(path, module); ok && !s.isTest && !slices.Contains(imports[s.pkg], ours) {
				imports[s.pkg] = append(imports[s.pkg], ours)
			}
		}
	}
	for _, pkg := range slices.Sorted(maps.Keys(imports)) {
		own := protocolOf(pkg)
		if own == "" {
			continue
		}
		seen := map[string]bool{inProcessKafka: own == "gateway/http"}
		var follow func(from, chain string)
		follow = func(from, chain string) {
			for _, next := range imports[from] {
				if seen[next] {
					continue
				}
				seen[next] = true
				if other := protocolOf(next); other == "" {
					follow(next, chain+" → "+next)
				} else if other != own {
					t.Errorf("%s → %s: %s imports %s; move what they share to gateway/broker", chain, next, own, other)
				}
			}
		}
		follow(pkg, pkg)
	}
}

// protocolOf returns the protocol that a package belongs to, or "".
func protocolOf(pkg string) string {
	for _, p := range protocols {
		if below(pkg, p) {
			return p
		}
	}
	return ""
}
