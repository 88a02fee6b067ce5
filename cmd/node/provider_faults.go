package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/redact"
)

// The pauses after a check of the identity providers that has succeeded, and after one that has failed.
const (
	providerInterval      = time.Minute
	providerRetryInterval = 10 * time.Second
)

// watchProviders checks the identity providers in the background, so that an operator learns of a failure before a user does. The start
// never waits for them, since clients with other credentials need no provider.
func (n *Node) watchProviders(context.Context) error {
	if !n.authority.FetchesKeys() && n.o.OpenID == nil {
		return nil
	}
	n.lifetime.served.Go(func() {
		for ctx := n.lifetime.running; ctx.Err() == nil; {
			n.checkProviders(ctx)
			pause := providerInterval
			if n.providerFault.Load() != nil {
				pause = providerRetryInterval
			}
			_ = n.sleep(ctx, pause) // it fails only when ctx ends
		}
	})
	return nil
}

// checkProviders updates providerFault, and logs each change.
func (n *Node) checkProviders(ctx context.Context) {
	fault, previous := n.findProviderFault(ctx), n.providerFault.Load()
	switch {
	case ctx.Err() != nil: // the node is stopping
	case fault == "" && previous != nil:
		n.providerFault.Store(nil)
		n.log.Info().Msg("the identity provider works again")
	case fault != "" && (previous == nil || *previous != fault):
		n.providerFault.Store(&fault)
		n.log.Warn().Str("error", fault).
			Msg("can't fetch the keys of the identity provider: check its URL; for a private CA, set SSL_CERT_FILE to that CA's PEM file")
	}
}

// findProviderFault returns "" if all providers work.
func (n *Node) findProviderFault(ctx context.Context) string {
	results := n.authority.RefreshKeys(ctx)
	if n.o.OpenID != nil && n.listeners.http != nil {
		results = append(results, n.o.OpenID.Probe(ctx))
	}
	var texts []string
	for _, err := range results {
		if err != nil {
			texts = append(texts, fmt.Sprintf("%.400s", redact.URLs(err.Error()))) // it may quote a whole response
		}
	}
	slices.Sort(texts)
	return strings.Join(slices.Compact(texts), "; ") // listeners may share a provider
}
