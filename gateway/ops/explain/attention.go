package explain

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/ops/overview"
)

const (
	// maxExamined limits the groups whose history is examined for one response, and maxPartitions the sum of their partitions.
	maxExamined   = 100
	maxPartitions = 20_000
	// maxExplained limits the groups that get a verdict. They get it in rounds, until as many have a problem as one round has groups.
	maxExplained = 20
	roundSize    = 5
	// groupBytes is the memory for the events and the history of a group, partitionBytes for all that is collected of a partition.
	groupBytes     = 64 << 10
	partitionBytes = 2 << 10
	// longOpen is the age from which a transaction that holds back records is reported.
	longOpen = 15 * time.Second
)

// Attention lists what keeps consumers from their records.
type Attention struct {
	// Groups are those whose lag grows or stands still, the largest of each team first. MoreGroups counts others that got no verdict.
	Groups     []TroubledGroup `json:"groups"`
	MoreGroups int             `json:"more_groups"`
	// Transactions are those that hold back records, the oldest first.
	Transactions []HoldingTransaction `json:"transactions"`
	// Unexamined counts the groups with lag beyond maxExamined or maxPartitions, Unknown those whose lag is not known.
	Unexamined int `json:"unexamined_groups"`
	Unknown    int `json:"unknown_groups"`
	// Unsettled counts the groups with lag whose history is too short to tell whether it stands still, as after a failover.
	Unsettled int `json:"unsettled_groups"`
	// GroupsIncomplete and TransactionsIncomplete are set if some could not be checked.
	GroupsIncomplete       bool `json:"groups_incomplete"`
	TransactionsIncomplete bool `json:"transactions_incomplete"`
	// Queues are the share groups. Their dead letters are not checked.
	Queues []string `json:"-"`
}

// TroubledGroup is a group whose verdict is a problem.
type TroubledGroup struct {
	Name string `json:"name"`
	*Verdict
}

// HoldingTransaction is a transaction that is open for long.
type HoldingTransaction struct {
	*Blocker
	// Held counts the offsets after the last stable one in the partitions in which it is the oldest transaction, and Topics names them.
	Held   int64    `json:"held"`
	Topics []string `json:"topics"`
}

// FindAttention checks the groups and transactions that a client has permission to describe. Beyond one list of each, its cost does
// not depend on their number. reserve is called once, with the number of listed groups and the memory for the rest of the check.
func FindAttention(c *admin.Client, authority *auth.Authority, client *auth.Client, reserve func(groups, bytes int) error) (*Attention,
	error) {
	in, a := inquiry{c, authority, client}, &Attention{Groups: []TroubledGroup{}, Transactions: []HoldingTransaction{}}
	var open []*msg.DescribedTransaction
	var complete bool
	var wg sync.WaitGroup
	wg.Go(func() {
		now := in.Clock.Now()
		open, complete = in.openTransactions(func(t *msg.DescribedTransaction) bool {
			return now.Sub(t.Start) >= longOpen && rights.ListedTransaction.Shows(authority, client, t.TransactionalID)
		})
	})
	listed, silent := in.listGroups()
	wg.Wait()
	a.GroupsIncomplete, a.TransactionsIncomplete = silent > 0, !complete
	for _, g := range listed {
		if g.Type == overview.ShareType && rights.GroupDetails.Shows(authority, client, g.ID) {
			a.Queues = append(a.Queues, g.ID)
		}
	}
	names, partitions := a.choose(a.candidates(in, listed), in.width)
	for _, t := range open {
		partitions += len(t.Partitions)
	}
	if err := reserve(len(listed), groupBytes*len(names)+partitionBytes*partitions); err != nil {
		return nil, err
	}
	wg.Go(func() { a.findTransactions(in, open) })
	a.findGroups(in, names)
	wg.Wait()
	return a, nil
}

// candidates returns the groups with lag. Those with members come first, since abandoned ones have the largest lags. Teams take turns.
func (a *Attention) candidates(in inquiry, listed []msg.ListedGroup) []msg.ListedGroup {
	hidden := func(topic string) bool { return !rights.ListedTopic.Shows(in.authority, in.client, topic) }
	listed = slices.DeleteFunc(listed, func(g msg.ListedGroup) bool {
		if len(g.Topics) == 0 || !rights.GroupDetails.Shows(in.authority, in.client, g.ID) || slices.ContainsFunc(g.Topics, hidden) {
			return true
		}
		if keepsProgress(g.ID) {
			return true
		}
		if g.Lag < 0 {
			a.Unknown++
		}
		return g.Lag <= 0
	})
	slices.SortStableFunc(listed, func(a, b msg.ListedGroup) int { return cmp.Compare(b.Lag, a.Lag) })
	budget.TakeTurns(listed, func(g msg.ListedGroup) string { return g.Topics[0] }, func(g msg.ListedGroup) bool { return g.Members > 0 })
	return listed
}

// choose returns the first candidates that fit into the limits, and the sum of their partitions. The first one always fits.
func (a *Attention) choose(candidates []msg.ListedGroup, width func(topics []string) int) (names []string, partitions int) {
	for _, g := range candidates {
		if len(names) == maxExamined {
			break
		}
		if n := width(g.Topics); len(names) == 0 || partitions+n <= maxPartitions {
			names, partitions = append(names, g.ID), partitions+n
		}
	}
	a.Unexamined = len(candidates) - len(names)
	return names, partitions
}

// width returns the number of partitions of topics.
func (in inquiry) width(topics []string) (partitions int) {
	image := in.Image()
	for _, name := range topics {
		if t, found := image.Topic(name); found {
			partitions += len(t.Partitions)
		}
	}
	return partitions
}

func (a *Attention) findGroups(in inquiry, names []string) {
	reports := askCoordinators(in.Client, route.Groups, names, func(name string) *msg.ExplainGroup {
		return &msg.ExplainGroup{Group: name}
	})
	a.GroupsIncomplete = a.GroupsIncomplete || len(reports) < len(names)
	hidden := func(p msg.GroupProgress) bool { return !rights.ListedTopic.Shows(in.authority, in.client, p.Topic) }
	names = slices.DeleteFunc(names, func(name string) bool {
		return reports[name] == nil || slices.ContainsFunc(reports[name].Partitions, hidden) || !a.suspects(reports[name], in.Clock.Now())
	})
	until := in.Clock.Now().Add(askTimeout) // a round takes longer if a node is silent
	late := func() bool { return in.Clock.Now().After(until) }
	a.judge(names, func(name string) *Verdict { return in.verdict(reports[name]) }, late)
}

// judge gets the verdicts of suspicious groups, so that harmless ones at the head of the list don't hide the others.
func (a *Attention) judge(names []string, verdict func(name string) *Verdict, late func() bool) {
	a.MoreGroups = len(names)
	for round := range slices.Chunk(names[:min(len(names), maxExplained)], roundSize) {
		groups := make([]TroubledGroup, len(round))
		var wg sync.WaitGroup
		for i, name := range round {
			wg.Go(func() { groups[i] = TroubledGroup{name, verdict(name)} })
		}
		wg.Wait()
		for _, g := range groups {
			if g.Problem {
				a.Groups = append(a.Groups, g)
			} else if g.Unknown > 0 {
				a.Unknown++
			}
		}
		if a.MoreGroups -= len(round); len(a.Groups) >= roundSize || late() {
			return
		}
	}
}

// suspects reports whether a group's lag grows, or stands still although the group has members or is a queue. One offset in each
// partition may be a transaction marker. It counts the group as unsettled if a failover keeps it from telling.
func (a *Attention) suspects(g *msg.ExplainGroup, now time.Time) bool {
	if len(g.Lags) == 0 {
		return false
	}
	f := flow{lag: g.Lags[len(g.Lags)-1].Lag}
	for _, p := range g.Partitions {
		f.read += max(newGroupPartition(p, now).CommittedRate, 0)
	}
	t := trendOf(g.Lags, f.read, now)
	waiting, members := f.lag > int64(len(g.Partitions)), g.State != "Empty"
	switch {
	case f.uncommitted():
	case t.grows, t.stands && members && waiting, t.stands && !members && slices.Contains(a.Queues, g.Group):
		return true
	case waiting && (members || !t.known) && (tookOver(g, now) || interrupted(g.Lags, now)):
		a.Unsettled++
	}
	return false
}

func (a *Attention) findTransactions(in inquiry, open []*msg.DescribedTransaction) {
	oldest := map[place]*msg.DescribedTransaction{}
	for _, t := range slices.Backward(open) {
		for _, p := range t.Partitions {
			if p.Name != msg.OffsetsTopic && rights.ListedTopic.Shows(in.authority, in.client, p.Name) {
				oldest[place{p.Name, p.Partition}] = t
			}
		}
	}
	places := slices.Collect(maps.Keys(oldest))
	spans, stable := in.logSpans(places), in.stableOffsets(places)
	held, topics := map[*msg.DescribedTransaction]int64{}, map[*msg.DescribedTransaction][]string{}
	for i, at := range places {
		offset, known := stable[at]
		if !known || spans[i].end < 0 {
			a.TransactionsIncomplete = true
		} else if t := oldest[at]; offset < spans[i].end {
			held[t], topics[t] = held[t]+spans[i].end-offset, append(topics[t], at.topic)
		}
	}
	for _, t := range open {
		if held[t] > 0 {
			slices.Sort(topics[t])
			a.Transactions = append(a.Transactions, HoldingTransaction{in.blockerOf(t), held[t], slices.Compact(topics[t])})
		}
	}
}
