package explain

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/rights"
)

// Groups lists the groups that a client may describe, sorted by name, and of their topics those that it may describe. With Describe
// on the cluster it also lists the other groups, with only what Kafka's ListGroups shows. silent is the number of coordinators that did
// not answer, whose groups are missing.
func Groups(c *admin.Client, authority *auth.Authority, client *auth.Client) (all []msg.ListedGroup, silent int) {
	listed, silent := inquiry{c, authority, client}.listGroups()
	for _, g := range listed {
		switch count := len(g.Topics); {
		case rights.GroupDetails.Shows(authority, client, g.ID):
			g.Topics = slices.DeleteFunc(g.Topics, func(t string) bool { return !rights.ListedTopic.Shows(authority, client, t) })
			if len(g.Topics) < count {
				g.Lag = -1 // it is the sum over all topics
			}
		case rights.ShowsGroup(authority, client, g.ID):
			g.Members, g.Topics, g.Lag = -1, nil, -1
		default:
			continue
		}
		all = append(all, g)
	}
	return all, silent
}

// listGroups lists all groups in detail, whatever the client's permissions are.
func (in inquiry) listGroups() (listed []msg.ListedGroup, silent int) {
	done := make(chan struct{})
	in.Router().ListGroups(true, askTimeout, func(groups []msg.ListedGroup, failures []error) {
		listed, silent = groups, len(failures)
		close(done)
	})
	<-done
	return listed, silent
}
