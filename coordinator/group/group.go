package group

import (
	"cmp"
	"slices"
	"time"
)

// group is one group: its members and its committed offsets.
type group struct {
	id string
	// kind is never nil. It is replaced when the group is converted.
	kind    kind
	offsets offsets
	// pending holds the offsets of open transactions, by producer id.
	pending map[int64]offsets
	journal journal
	usage   usage
	// lags holds the lags of the last hour.
	lags lagHistory
	// lastSeenInUse is the last round of the lags in which the group had members or workers.
	lastSeenInUse time.Time
	// commitRates holds the commit rates of the partitions that were committed since this coordinator took over.
	commitRates map[namedPartition]commitRate
	// nextAlarm is when the core checks the group's deadlines, which is no later than the first of them. It is zero if
	// there are none.
	nextAlarm time.Time
}

// The group types, as ListGroups names them.
const (
	typeClassic  = "classic"
	typeConsumer = "consumer"
	typeShare    = "share"
	typeStreams  = "streams"
)

// unused reports whether the group has no state worth keeping.
func (g *group) unused() bool { return g.kind.blank() && !g.hasOffsets() }

func (c *core) find(id string) (*group, bool) {
	g, ok := c.groups[id]
	return g, ok
}

// create adds a group without members or offsets, which is a classic one until it is converted. It isn't in the log until a record is
// written for it.
func (c *core) create(id string) *group {
	g := &group{id: id, kind: &classic{state: empty, since: c.now}, offsets: offsets{}}
	c.groups[id] = g
	c.lags.follow(g, c.now)
	return g
}

// forget removes a group, and writes tombstones for all of its records.
func (c *core) forget(g *group) {
	c.dropOffsets(g, nil)
	g.kind.writeTombstones(c, g)
	delete(c.groups, g.id)
}

// sorted returns the groups, sorted by id.
func (c *core) sorted() []*group {
	all := make([]*group, 0, len(c.groups))
	for _, g := range c.groups {
		all = append(all, g)
	}
	slices.SortFunc(all, func(a, b *group) int { return cmp.Compare(a.id, b.id) })
	return all
}

// memberList lists members in the order in which they joined.
type memberList[M any] struct {
	list []*M
	byID map[string]*M
}

func (r *memberList[M]) get(id string) *M { return r.byID[id] }

func (r *memberList[M]) add(id string, m *M) {
	if r.byID == nil {
		r.byID = map[string]*M{}
	}
	r.byID[id] = m
	r.list = append(r.list, m)
}

func (r *memberList[M]) remove(id string) {
	if m, ok := r.byID[id]; ok {
		delete(r.byID, id)
		at := slices.Index(r.list, m)
		r.list = slices.Delete(r.list, at, at+1)
	}
}

// removeAll removes members in a single pass over the list.
func (r *memberList[M]) removeAll(ids []string) {
	gone := make(map[*M]bool, len(ids))
	for _, id := range ids {
		if m, ok := r.byID[id]; ok {
			gone[m] = true
			delete(r.byID, id)
		}
	}
	r.list = slices.DeleteFunc(r.list, func(m *M) bool { return gone[m] })
}

// rename changes a member's id and keeps its place.
func (r *memberList[M]) rename(from, to string) {
	m := r.byID[from]
	delete(r.byID, from)
	r.byID[to] = m
}
