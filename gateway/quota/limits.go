package quota

import (
	"net/netip"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
)

// Kind is what a quota limits.
type Kind int8

const (
	Produced    Kind = iota // bytes of produce requests
	Consumed                // bytes of fetched records
	Processing              // percent of the time of one CPU
	Mutations               // partitions that are created and deleted
	Connections             // new connections from an address
	kinds
)

var kindOf = map[string]Kind{
	msg.ProducerByteRate: Produced, msg.ConsumerByteRate: Consumed, msg.RequestPercentage: Processing,
	msg.ControllerMutationRate: Mutations, msg.ConnectionCreationRate: Connections,
}

// entity is whom a quota is for. A part is "" if it is not restricted, defaultName for the default, and else "=" and the name.
type entity struct{ user, client, address string }

const defaultName = "*"

func partOf(name *string) string {
	switch {
	case name == nil:
		return ""
	case *name == "":
		return defaultName
	}
	return "=" + *name
}

// limits has all quotas of the cluster. It never changes.
type limits struct {
	security *metadata.Security // what it was made from
	rates    [kinds]map[entity]float64
}

// newLimits returns nil if there are no quotas.
func newLimits(s *metadata.Security) *limits {
	l := &limits{security: s}
	some := false
	for _, q := range s.Quotas() {
		kind, ok := kindOf[q.Key]
		if !ok {
			continue
		}
		if l.rates[kind] == nil {
			l.rates[kind] = map[entity]float64{}
		}
		l.rates[kind][entity{partOf(q.Entity.User), partOf(q.Entity.ClientID), partOf(q.Entity.IP)}] = q.Value
		some = true
	}
	if !some {
		return nil
	}
	return l
}

// account identifies an account: the clients that share a quota.
type account struct {
	kind Kind
	of   entity
}

// find returns the quota of a client and whom it shares it with. The most specific one applies, and users count more than
// client ids. A quota of a default is one for each user or client id, not one for all of them.
func (l *limits) find(kind Kind, c *auth.Client) (rate float64, of account, ok bool) {
	rates := l.rates[kind]
	if len(rates) == 0 || c.IsLink() {
		return 0, of, false
	}
	user, client := "="+c.Principal.Name, "="+c.ID
	for _, level := range [...]struct{ quota, account entity }{
		{entity{user: user, client: client}, entity{user: user, client: client}},
		{entity{user: user, client: defaultName}, entity{user: user, client: client}},
		{entity{user: user}, entity{user: user}},
		{entity{user: defaultName, client: client}, entity{user: user, client: client}},
		{entity{user: defaultName, client: defaultName}, entity{user: user, client: client}},
		{entity{user: defaultName}, entity{user: user}},
		{entity{client: client}, entity{client: client}},
		{entity{client: defaultName}, entity{client: client}},
	} {
		if level.quota.client != "" && c.ID == "" {
			continue // a client without an id has quotas of its user only
		}
		if rate, ok := rates[level.quota]; ok {
			return rate, account{kind, level.account}, true
		}
	}
	return 0, of, false
}

// findAddress returns the quota on new connections from an address.
func (l *limits) findAddress(ip netip.Addr) (rate float64, of account, ok bool) {
	of = account{Connections, entity{address: "=" + ip.String()}}
	if rate, ok = l.rates[Connections][of.of]; !ok {
		rate, ok = l.rates[Connections][entity{address: defaultName}]
	}
	return rate, of, ok
}
