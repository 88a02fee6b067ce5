package probes

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/redact"
)

// The pauses after a check of the identity providers that has succeeded, and after one that has failed.
const (
	providerInterval      = time.Minute
	providerRetryInterval = 10 * time.Second
)

// Providers checks the identity providers, so that an operator learns of a failure before a user does. Set its fields before Watch.
type Providers struct {
	// Probe uses each provider once, and returns the results.
	Probe func(context.Context) []error
	// Sleep waits on the node's clock, or returns an error when ctx ends.
	Sleep func(ctx context.Context, d time.Duration) error
	Log   zerolog.Logger

	fault atomic.Pointer[string]
}

// Fault returns why the last check has failed, or "".
func (p *Providers) Fault() string {
	if fault := p.fault.Load(); fault != nil {
		return *fault
	}
	return ""
}

// Watch runs until ctx ends.
func (p *Providers) Watch(ctx context.Context) {
	for ctx.Err() == nil {
		p.Check(ctx)
		pause := providerInterval
		if p.Fault() != "" {
			pause = providerRetryInterval
		}
		_ = p.Sleep(ctx, pause) // it fails only when ctx ends
	}
}

// Check updates the fault, and logs each change.
func (p *Providers) Check(ctx context.Context) {
	fault, previous := describe(p.Probe(ctx)), p.fault.Load()
	switch {
	case ctx.Err() != nil: // the node is stopping
	case fault == "" && previous != nil:
		p.fault.Store(nil)
		p.Log.Info().Msg("the identity provider works again")
	case fault != "" && (previous == nil || *previous != fault):
		p.fault.Store(&fault)
		p.Log.Warn().Str("error", fault).
			Msg("can't fetch the keys of the identity provider: check its URL; for a private CA, set SSL_CERT_FILE to that CA's PEM file")
	}
}

// describe returns "" if all providers work.
func describe(results []error) string {
	var texts []string
	for _, err := range results {
		if err != nil {
			texts = append(texts, fmt.Sprintf("%.400s", redact.URLs(err.Error()))) // it may quote a whole response
		}
	}
	slices.Sort(texts)
	return strings.Join(slices.Compact(texts), "; ") // listeners may share a provider
}
