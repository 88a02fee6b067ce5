package dropin

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
)

// probeInterval is long enough for most clusters to form first.
const probeInterval = 5 * time.Second

// ReportDedicatedSeeds logs an error for each seed that is a dedicated controller, while the node with this id and data directory has
// no cluster. A new cluster needs a response from every seed, which such a controller never gives. The node keeps waiting, since it may
// still join an existing cluster through another seed.
func ReportDedicatedSeeds(ctx context.Context, id int32, dir string, seeds []string, log zerolog.Logger) {
	for unknown := slices.Clone(seeds); len(unknown) > 0 && clock.Sleep(ctx, clock.System(), probeInterval) && !isMember(dir, id); {
		unknown = slices.DeleteFunc(unknown, func(seed string) bool {
			text, err := callController(ctx, http.MethodGet, seed, nil)
			if strings.HasPrefix(string(text), onlyForBrokers) {
				log.Error().Str("voter", seed).Msg("this voter is a dedicated controller and others are brokers too, so no cluster can " +
					"form: remove it from " + votersKey + " on all brokers, or give it the roles broker,controller")
			}
			return err == nil || errors.Is(err, errNoRendezvous)
		})
	}
}
