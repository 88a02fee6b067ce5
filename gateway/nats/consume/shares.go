package consume

import (
	"encoding/base64"
	"net/netip"
	"strings"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// Limits for one principal on a node. All principals together may have twice as much, and each gets a share of that.
const (
	// maxMembers is the default for the number of group members. Another one is rejected.
	maxMembers = 10_000
	// maxQueuedBytes limits the group requests that are not handled yet. Another one is rejected.
	maxQueuedBytes = 16 << 20
	// maxRetryingBytes limits the requests that wait for coordinators. Another one is rejected.
	maxRetryingBytes = 64 << 20
	// maxHeldBytes limits what members keep of large requests, and the batches that wait to be decompressed. A member beyond it is
	// removed from its group, and a fetch is rejected.
	maxHeldBytes = 64 << 20
	// maxWaitingOnNode limits the fetches that wait for records, and maxWaiting those at one partition. Another one gets its
	// response at once.
	maxWaitingOnNode = 100_000
	maxWaiting       = 1000
	// maxQueuedFetchBytes limits the fetches for one partition that are not handled yet. Another one is rejected.
	maxQueuedFetchBytes = 1 << 20
)

// shares are the budgets for these limits.
type shares struct{ members, queued, retrying, held, waiting *budget.Budget }

func newShares(members int) shares {
	return shares{
		members: budget.New(2 * members), queued: budget.New(2 * maxQueuedBytes), retrying: budget.New(2 * maxRetryingBytes),
		held: budget.New(2 * maxHeldBytes), waiting: budget.New(2 * maxWaitingOnNode),
	}
}

func (from *Caller) principal() auth.Principal { return from.client().Principal }

// clientField tells a partition's leader whose fetch it is: the principal in base64, a space, and the address. It selects a share and
// ends waits, and never grants access. Release 28375a93 ignores it.
const clientField = "Troupe-Client"

// FetchHeader returns the header for the fetches of an authenticated client. It must replace any header that the client has sent.
func FetchHeader(c *auth.Client) []byte {
	text := base64.StdEncoding.EncodeToString([]byte(c.Principal.String())) + " " + c.Address.String()
	return wire.EndHeader(wire.AppendField(wire.AppendHeader(nil), clientField, text))
}

func (from *Caller) fetchHeader() []byte {
	if from == nil {
		return nil
	}
	return FetchHeader(from.Client)
}

// clientOf returns the client that FetchHeader names, or nil.
func clientOf(header []byte) *auth.Client {
	for f := range wire.Fields(header) {
		if string(f.Name) != clientField {
			continue
		}
		name, at, _ := strings.Cut(string(f.Value), " ")
		text, _ := base64.StdEncoding.DecodeString(name)
		if principal, err := auth.ParsePrincipal(string(text)); err == nil {
			address, _ := netip.ParseAddr(at) // clients inside the node have none
			return &auth.Client{Principal: principal, Address: address}
		}
	}
	return nil
}
