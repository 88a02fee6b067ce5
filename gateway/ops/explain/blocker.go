package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/budget"
)

// maxDescribed limits the open transactions that are examined for one response.
const maxDescribed = 50

// Blocker is an open transaction that consumers wait for. Numbers that are not known are -1.
type Blocker struct {
	// ID is the transactional id. It is "" if it is not known, or Hidden.
	ID         string `json:"transactional_id,omitempty"`
	ProducerID int64  `json:"producer_id"`
	// OpenMillis is the time since the transaction began. It is aborted when that exceeds TimeoutMillis.
	OpenMillis    int64 `json:"open_ms"`
	TimeoutMillis int64 `json:"timeout_ms"`
	// Ending means that the outcome is decided, and the partition has not received it yet.
	Ending bool `json:"ending,omitempty"`
	// Hidden means that the client has no permission to describe the transactional id.
	Hidden bool `json:"hidden,omitempty"`
	// Hanging means that no coordinator knows the transaction, so that it never ends by itself.
	Hanging bool `json:"hanging,omitempty"`
	// HangsIn is the TOPIC:PARTITION in which to abort a hanging transaction that has offsets of a group.
	HangsIn string `json:"hangs_in,omitempty"`
}

func unnamedBlocker() *Blocker { return &Blocker{ProducerID: -1, OpenMillis: -1, TimeoutMillis: -1} }

// String names the transaction within a sentence.
func (b *Blocker) String() string {
	switch {
	case b.Hidden:
		return "an open transaction that you have no permission to describe"
	case b.Hanging:
		return fmt.Sprintf("a hanging transaction of producer %d, which no coordinator knows", b.ProducerID)
	case b.ID == "":
		return "an open transaction whose transactional id could not be determined"
	case b.Ending:
		return fmt.Sprintf("the transaction %s, whose outcome has not reached all partitions yet", b.ID)
	case b.OpenMillis < 0:
		return "the open transaction " + b.ID
	}
	return fmt.Sprintf("the transaction %s (open for %s, timeout %s)", b.ID, span(b.OpenMillis), span(b.TimeoutMillis))
}

// blockerOf returns what the client gets to see of a transaction.
func (in inquiry) blockerOf(t *msg.DescribedTransaction) *Blocker {
	if !rights.ListedTransaction.Shows(in.authority, in.client, t.TransactionalID) {
		b := unnamedBlocker()
		b.Hidden = true
		return b
	}
	return &Blocker{ID: t.TransactionalID, ProducerID: t.ID, OpenMillis: Ago(in.Clock.Now(), t.Start),
		TimeoutMillis: t.Timeout.Milliseconds(), Ending: t.State != "Ongoing"}
}

// findBlockers returns the transactions that keep partitions at the given last stable offsets. It leaves out those whose offset has
// advanced since: short transactions hold back nobody, and only one that was open before and after the coordinators were asked can be
// a hanging one.
func (in inquiry) findBlockers(stable map[place]int64) map[place]*Blocker {
	if len(stable) == 0 {
		return nil
	}
	places := slices.Collect(maps.Keys(stable))
	producers, wanted := in.oldestProducers(places), map[int64]bool{}
	for _, id := range producers {
		wanted[id] = true
	}
	open, complete := in.openTransactions(func(t *msg.DescribedTransaction) bool { return wanted[t.ID] || len(producers) < len(places) })
	writers := map[place]*msg.DescribedTransaction{}
	for _, t := range slices.Backward(open) { // without the producer, the oldest transaction in the partition counts
		for _, p := range t.Partitions {
			at := place{p.Name, p.Partition}
			if producer, known := producers[at]; !known || producer == t.ID {
				writers[at] = t
			}
		}
	}
	later, blockers := in.stableOffsets(places), map[place]*Blocker{}
	for at, offset := range stable {
		now, confirmed := later[at]
		switch producer, known := producers[at]; {
		case confirmed && now != offset:
		case writers[at] != nil:
			blockers[at] = in.blockerOf(writers[at])
		case known:
			blockers[at] = unnamedBlocker()
			blockers[at].ProducerID, blockers[at].Hanging = producer, complete && confirmed
		default:
			blockers[at] = unnamedBlocker()
		}
	}
	return blockers
}

// pendingBlockers returns the transactions that have offsets of a group, by the partitions of these offsets.
func (in inquiry) pendingBlockers(g *msg.ExplainGroup) map[place]*Blocker {
	blockers, hanging := map[place]*Blocker{}, in.hangingOffsets(g)
	for _, o := range g.Pending {
		at, b := place{o.Topic, o.Partition}, unnamedBlocker()
		switch id := o.Producer.TransactionalID; {
		case hanging[o.Producer.ID]:
			offsets, _ := route.Groups.PartitionOf(in.Image(), g.Group)
			b.ProducerID, b.Hanging, b.HangsIn = o.Producer.ID, true, fmt.Sprintf("%s:%d", msg.OffsetsTopic, offsets.Partition)
		case blockers[at] != nil && blockers[at].Hanging:
			continue
		case id != "" && rights.ListedTransaction.Shows(in.authority, in.client, id):
			b.ID, b.ProducerID = id, o.Producer.ID
		default:
			b.Hidden = id != ""
		}
		blockers[at] = b
	}
	return blockers
}

// hangingOffsets returns the producers whose pending offsets no coordinator knows. As in findBlockers, the offsets must be pending before
// and after the coordinators are asked.
func (in inquiry) hangingOffsets(g *msg.ExplainGroup) map[int64]bool {
	if len(g.Pending) == 0 || !rights.ProducerDetails.Shows(in.authority, in.client, msg.OffsetsTopic) {
		return nil
	}
	unknown := map[int64]msg.PendingOffset{}
	for _, o := range g.Pending {
		unknown[o.Producer.ID] = o
	}
	open, complete := in.openTransactions(func(t *msg.DescribedTransaction) bool {
		_, wanted := unknown[t.ID]
		return wanted
	})
	for _, t := range open {
		delete(unknown, t.ID)
	}
	if !complete || len(unknown) == 0 {
		return nil
	}
	later, err := report(in.Client, g.Group)
	if err != nil {
		return nil
	}
	hanging := map[int64]bool{}
	for _, o := range later.Pending {
		if before, found := unknown[o.Producer.ID]; found && before.At.Equal(o.At) {
			hanging[o.Producer.ID] = true
		}
	}
	return hanging
}

// openTransactions describes the unfinished transactions that are wanted, the oldest first. complete is false if some may be missing.
func (in inquiry) openTransactions(wanted func(*msg.DescribedTransaction) bool) (open []*msg.DescribedTransaction, complete bool) {
	var listed []msg.DescribedTransaction
	done := make(chan struct{})
	in.Router().ListTransactions(askTimeout, func(all []msg.DescribedTransaction, failures []error) {
		listed, complete = all, len(failures) == 0
		close(done)
	})
	<-done
	listed = slices.DeleteFunc(listed, func(t msg.DescribedTransaction) bool { return !Unfinished(t.State) || !wanted(&t) })
	var ids []string
	for _, t := range oldestOfEachTeam(listed) {
		ids = append(ids, t.TransactionalID)
	}
	described := askCoordinators(in.Client, route.Transactions, ids, func(id string) *msg.DescribeTransaction {
		return &msg.DescribeTransaction{TransactionalID: id}
	})
	for _, id := range ids {
		if q := described[id]; q != nil && Unfinished(q.Described.State) && wanted(&q.Described) {
			open = append(open, &q.Described)
		}
	}
	return open, complete && len(described) == len(listed)
}

// oldestOfEachTeam returns at most maxDescribed transactions, the oldest first.
func oldestOfEachTeam(all []msg.DescribedTransaction) []msg.DescribedTransaction {
	byAge := func(a, b msg.DescribedTransaction) int {
		return cmp.Or(a.Start.Compare(b.Start), cmp.Compare(a.TransactionalID, b.TransactionalID))
	}
	slices.SortFunc(all, byAge)
	budget.TakeTurns(all, func(t msg.DescribedTransaction) string { return t.TransactionalID }, nil)
	return slices.SortedFunc(slices.Values(all[:min(len(all), maxDescribed)]), byAge)
}

// Unfinished reports whether a transaction in this state can hold back consumers.
func Unfinished(state string) bool {
	return state == "Ongoing" || state == "PrepareCommit" || state == "PrepareAbort" || state == "PrepareEpochFence"
}
