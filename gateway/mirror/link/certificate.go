package link

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/certificates"
)

// certificateWarnings warns if a link's client certificate expires soon, or has expired. The link has a copy of it, so renewing the file
// does not help.
func certificateWarnings(link *msg.ClusterLink, now time.Time) []string {
	expires, exists := certificates.FirstExpiry(link.Credentials.Certificate)
	if !exists || expires.Sub(now) > certificates.WarnBefore {
		return nil
	}
	return []string{fmt.Sprintf("the link's client certificate expires on %s, and the source accepts no new connection after that: "+
		"give the link a new one with `troupe link rotate %s --from-config FILE`", expires.UTC().Format(time.DateOnly), link.Name)}
}

// watchCertificate logs that warning as often as a node logs its own.
func (r *runner) watchCertificate(ctx context.Context, link *msg.ClusterLink) {
	for ok := link.Credentials.Certificate != ""; ok; ok = clock.Sleep(ctx, r.manager.clock, certificates.WarnInterval) {
		for _, warning := range certificateWarnings(link, r.manager.clock.Now()) {
			r.log.Warn().Msg(warning)
		}
	}
}
