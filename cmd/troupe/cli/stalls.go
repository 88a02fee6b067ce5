package cli

import (
	"fmt"

	"github.com/troupe/troupe/cmd/troupe/stall"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// ReportStalls returns the option with which Kafka clients say on standard error why they make no progress. Those that share one don't
// repeat each other.
func (s Shell) ReportStalls(prefix string) client.Option {
	w := stall.New(func(cause string) { fmt.Fprintf(s.Err, "%s still trying: %s\n", prefix, Printable(cause, "")) })
	return clientinternal.WithFranzObserver(w, w)
}
