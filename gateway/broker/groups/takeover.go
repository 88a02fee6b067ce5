package groups

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// takeover notifies the other nodes that a member now has its session on Node.
type takeover struct {
	Group  string     `json:"group"`
	Member string     `json:"member"`
	Node   msg.NodeID `json:"node"`
	// Version orders the sessions of a member.
	Version int64 `json:"version,omitempty"`
}

// nextVersion returns the version of a new session, from a hybrid logical clock: it is above all that this node has heard of, whatever
// the clocks say, and the time orders the others. The caller holds mu.
func (g *Groups) nextVersion() int64 {
	g.lastVersion = max(g.lastVersion+1, g.o.System.Clock().Now().UnixMicro())
	return g.lastVersion
}

func (g *Groups) encodeTakeover(s *session) []byte {
	data, _ := json.Marshal(takeover{s.key.group, s.key.member, g.o.Node, s.version}) // it has nothing that could fail
	return data
}

// Hear receives a notification that another node sent with Tell or Retell. It may be late, or a duplicate.
func (g *Groups) Hear(data []byte) {
	var t takeover
	if err := json.Unmarshal(data, &t); err != nil || t.Node == g.o.Node {
		return
	}
	g.mu.Lock()
	g.lastVersion = max(g.lastVersion, t.Version)
	s := g.sessions[memberKey{t.Group, t.Member}]
	g.mu.Unlock()
	if s != nil && t.Version >= s.version {
		_ = s.ref.Post(takenOver{}) // an error means that the session has ended anyway
	}
}

// Retell repeats the notifications of all sessions, for a node that may have missed them.
func (g *Groups) Retell(tell func([]byte)) {
	g.mu.Lock()
	all := slices.Collect(maps.Values(g.sessions))
	g.mu.Unlock()
	slices.SortFunc(all, func(a, b *session) int { return cmp.Compare(a.version, b.version) })
	for _, s := range all {
		tell(g.encodeTakeover(s))
	}
}
