package waves

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// side is one of the two clusters.
type side struct {
	name   string
	client *kgo.Client
	admin  *kadm.Client
	clock  clock.Clock
}

// offsets has an offset for each partition of some topics.
type offsets map[string][]int64

// at returns 0 for a partition that does not exist.
func (o offsets) at(topic string, partition int32) int64 {
	if int(partition) >= len(o[topic]) {
		return 0
	}
	return o[topic][partition]
}

func (s side) starts(ctx context.Context, topics []string) (offsets, error) {
	return s.list(ctx, s.admin.ListStartOffsets, topics)
}

func (s side) stableEnds(ctx context.Context, topics []string) (offsets, error) {
	return s.list(ctx, s.admin.ListCommittedOffsets, topics)
}

func (s side) ends(ctx context.Context, topics []string) (offsets, error) {
	return s.list(ctx, s.admin.ListEndOffsets, topics)
}

// endsUnlessDeleted is ends for a survey of the cluster, which must not fail because somebody deletes a topic meanwhile.
func (s side) endsUnlessDeleted(ctx context.Context, topics []string) (offsets, error) {
	for {
		ends, err := s.ends(ctx, topics)
		if err == nil {
			return ends, nil
		}
		current, errListing := kmsg.NewPtrMetadataRequest().RequestWith(ctx, s.client) // kadm would use its cache
		if errListing != nil {
			return nil, err
		}
		exists := map[string]bool{}
		for _, t := range current.Topics {
			exists[*t.Topic] = true
		}
		remaining := those(topics, func(name string) bool { return exists[name] })
		if len(remaining) == len(topics) {
			return nil, err
		}
		topics = remaining
	}
}

func (s side) list(ctx context.Context, list func(context.Context, ...string) (kadm.ListedOffsets, error), topics []string) (offsets,
	error) {
	all := offsets{}
	if len(topics) == 0 { // kadm would list all
		return all, nil
	}
	listed, err := kafkaclient.CompleteOffsets(list(ctx, topics...))
	if err != nil {
		return nil, fmt.Errorf("looking up offsets in %s: %w", s.name, err)
	}
	for topic, partitions := range listed {
		for p := range int32(len(partitions)) {
			all[topic] = append(all[topic], partitions[p].Offset)
		}
	}
	return all, nil
}

// group is a group of any type in one cluster.
type group struct {
	// used is set if it has ever had members, and active if it has some now.
	share, used, active bool
	// clients are CLIENT-ID@HOST, and subscribed the topics of these members.
	clients, subscribed []string
	// offsets are sorted, and have no leader epochs, which mean nothing in the other cluster.
	offsets []kadm.Offset
}

// topics returns what it reads, or has read.
func (g group) topics() []string {
	all := slices.Clone(g.subscribed)
	for _, o := range g.offsets {
		all = append(all, o.Topic)
	}
	return distinct(all)
}

func (g group) offsetIn(topic string, partition int32) (int64, bool) {
	n, found := slices.BinarySearchFunc(g.offsets, topic, func(o kadm.Offset, topic string) int {
		return cmp.Or(strings.Compare(o.Topic, topic), cmp.Compare(o.Partition, partition))
	})
	if !found {
		return 0, false
	}
	return g.offsets[n].At, true
}

func (g *group) setOffsets(fetched kadm.OffsetResponses) {
	g.offsets = nil
	for _, o := range fetched.Sorted() {
		o.LeaderEpoch = -1
		if g.share {
			o.Metadata = ""
		}
		if o.At >= 0 {
			g.offsets = append(g.offsets, o.Offset)
		}
	}
}

// groupBatch is how many groups one request asks for.
const groupBatch = 200

// groups returns all groups. It waits for pending transactions of the groups without members for which stable is true. That may be nil.
func (s side) groups(ctx context.Context, stable func(name string, g group) bool) (map[string]group, error) {
	listed, err := kafkaclient.AllGroups(ctx, s.client)
	if err != nil {
		return nil, fmt.Errorf("listing the groups of %s: %w", s.name, err)
	}
	maps.DeleteFunc(listed, func(name string, _ kadm.ListedGroup) bool { return strings.HasPrefix(name, importer.ProgressPrefix) })
	all, names := map[string]group{}, listed.Groups()
	described := anygroup.Describe(ctx, s.client, those(names, func(name string) bool { return listed[name].State != "Empty" }))
	for name, l := range listed {
		g := group{share: l.ProtocolType == overview.ShareType, used: l.ProtocolType != ""}
		if d := described[name]; d != nil && !errors.Is(d.Err, kerr.GroupIDNotFound) {
			g.active = d.State != "Empty"
			for _, member := range d.Members {
				g.clients = append(g.clients, member.Client+"@"+strings.TrimPrefix(member.Host, "/"))
				g.subscribed = distinct(slices.Concat(g.subscribed, member.Topics, member.Assigned.Topics()))
			}
		}
		all[name] = g
	}
	if err := s.addOffsets(ctx, all, names); err != nil || stable == nil {
		return all, err
	}
	names = those(names, func(name string) bool { return !all[name].active && stable(name, all[name]) })
	return all, s.addOffsets(kadm.RequireStable(ctx), all, names)
}

// addOffsets tries again if a topic of any group is being deleted or rewound, as by the way back of another application.
func (s side) addOffsets(ctx context.Context, all map[string]group, names []string) error {
	const attempts = 30
	err := s.tryOffsets(ctx, all, names)
	for n := 1; n < attempts && isUnknownTopic(err) && clock.Sleep(ctx, s.clock, pollPause); n++ {
		err = s.tryOffsets(ctx, all, names)
	}
	return err
}

func isUnknownTopic(err error) bool {
	return errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.UnknownTopicOrPartition)
}

func (s side) tryOffsets(ctx context.Context, all map[string]group, names []string) (failed error) {
	set := func(name string, fetched kadm.OffsetResponses, err error) {
		if err = cmp.Or(err, fetched.Error()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			failed = cmp.Or(failed, fmt.Errorf("reading the offsets of group %q in %s: %w", name, s.name, err))
		}
		g := all[name]
		g.setOffsets(fetched)
		all[name] = g
	}
	for some := range slices.Chunk(those(names, func(name string) bool { return !all[name].share }), groupBatch) {
		for name, r := range s.admin.FetchManyOffsets(ctx, some...) {
			set(name, r.Fetched, r.Err)
		}
	}
	states := kafkaclient.ReadShareStates(ctx, s.client, those(names, func(name string) bool { return all[name].share }))
	if err := kafkaclient.AddUnfetched(ctx, s.admin, states, func(string) bool { return true }); err != nil {
		return fmt.Errorf("looking up where the share groups of %s begin in new partitions: %w", s.name, err)
	}
	for name, state := range states {
		set(name, state.Starts, state.Err)
	}
	return failed
}

// commit sets the offsets of groups, which must have no members. It tries all of them, and returns those that have failed.
func (s side) commit(ctx context.Context, groups map[string]group) (failed []string, all error) {
	for _, name := range sortedKeys(groups) {
		var err error
		switch due := kadm.OffsetsList(groups[name].offsets).Offsets(); {
		case len(due) == 0:
		case groups[name].share:
			err = overview.SetShareStarts(ctx, s.admin, name, due)
		default:
			err = s.admin.CommitAllOffsets(ctx, name, due)
		}
		if err != nil {
			err = fmt.Errorf("setting the offsets of group %q in %s, which needs Read on the group, and no members: %w", name, s.name, err)
			failed, all = append(failed, name), errors.Join(all, err)
		}
	}
	return failed, all
}

// producer is an idempotent or transactional producer that a cluster remembers. It may have ended.
type producer struct {
	transactionalID string
	topics          []string
}

// producers returns those of some topics, and other transactional ids without topics. Kafka tells neither before release 3.0.
func (s side) producers(ctx context.Context, topics []string) ([]producer, error) {
	byID, set := map[int64]producer{}, kadm.TopicsSet{}
	transactions, err := kafkaclient.AllTransactions(ctx, s.client, nil, nil)
	for _, t := range transactions {
		byID[t.ProducerID] = producer{transactionalID: t.TxnID}
	}
	for _, topic := range topics {
		set.Add(topic)
	}
	if len(topics) > 0 {
		described, failed := s.admin.DescribeProducers(ctx, set)
		err = cmp.Or(err, failed)
		described.EachProducer(func(d kadm.DescribedProducer) {
			p := byID[d.ProducerID]
			p.topics = append(p.topics, d.Topic)
			byID[d.ProducerID] = p
		})
	}
	maps.DeleteFunc(byID, func(_ int64, p producer) bool { return strings.HasPrefix(p.transactionalID, importer.ProgressPrefix) })
	if err != nil {
		err = fmt.Errorf("listing the producers of %s: %w", s.name, err)
	}
	return slices.Collect(maps.Values(byID)), err
}
