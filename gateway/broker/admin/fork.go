package admin

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/mirror/kinds"
)

// ForkTopic describes a new topic that begins with the records of another one.
type ForkTopic struct {
	Source, Name string
	// Ends has the offset after the last record of each partition, or -1 for the high watermark. Nil means -1 for all. A
	// partition ends earlier if the new topic would otherwise get part of a transaction.
	Ends []int64
	// BetweenTransactions ends each partition at the last offset at which none of its transactions is open, whatever the others have. The
	// fork gets no markers of its own then, so it is a prefix of the source.
	BetweenTransactions bool
	// Configs replace those of the source with the same names, or all if OnlyConfigs is set.
	Configs     map[string]string
	OnlyConfigs bool
	// AcceptLoss allows a point before the start of the source's history (kinds.HistoryStarts), and a source that is still being copied.
	AcceptLoss bool
	// ValidateOnly only checks the request.
	ValidateOnly bool
}

func (q *ForkTopic) atPresent() bool {
	return !slices.ContainsFunc(q.Ends, func(end int64) bool { return end != -1 })
}

// ForkedTopic describes a topic that was forked. After ValidateOnly, it has only the ends of a point in the past, or no partitions.
type ForkedTopic struct {
	ID         msg.TopicID
	Partitions []ForkedPartition
	// Warnings say why the new topic may differ from what the source had at the point.
	Warnings []string
}

// ForkedPartition describes a partition of a forked topic. The nodes in Copying have a replica that first gets the
// records from the others.
type ForkedPartition struct {
	LogStart, End int64
	Copying       []msg.NodeID
}

const (
	// forkTimeout limits how long a step of a fork may take.
	forkTimeout = 15 * time.Second
	// replicaTimeout is the same for making a replica's log. Large batches are cut one after the other, and a replica continues after a
	// timeout, so the next attempt would only queue behind it.
	replicaTimeout = time.Minute
	// prepareLimit is how long the logs of a fork may take together. The nodes delete them ten minutes after they were made
	// if no topic was created with them.
	prepareLimit = 5 * time.Minute
	// laggardWait is how long a fork waits for sick or lagging replicas once most are ready. They copy the records later.
	laggardWait = 300 * time.Millisecond
	// concurrentForks limits how many partitions are forked at the same time.
	concurrentForks = 64
	// forkAttempts is how often a fork is tried if compaction or retention overtakes the present, or a mark of garbage intervenes.
	forkAttempts = 5
)

// Fork creates a topic that shares the records of another one. Either the whole topic is created, or nothing. It blocks
// until then. ctx ends only the search for the point, which may read the whole source, and the wait for missing replicas.
func (c *Client) Fork(ctx context.Context, q ForkTopic) (*ForkedTopic, error) {
	for attempt := 1; ; attempt++ {
		forked, err := c.fork(ctx, q)
		overtaken := q.atPresent() && errors.Is(err, kerr.OffsetOutOfRange) || errors.Is(err, kerr.InvalidUpdateVersion)
		if attempt == forkAttempts || !overtaken {
			return forked, err
		}
	}
}

func (c *Client) fork(ctx context.Context, q ForkTopic) (*ForkedTopic, error) {
	image := c.Image()
	source, err := checkFork(image, &q)
	if err != nil {
		return nil, err
	}
	topic := describeFork(image, source, &q)
	if err := checkUntieredFork(image, &q, false); err != nil {
		return nil, fmt.Errorf("forking topic %s: %w", q.Source, err)
	}
	history := c.historyOf(image, source)
	warnings, err := history.check(&q)
	if err != nil {
		return nil, fmt.Errorf("forking topic %s: %w", q.Source, err)
	}
	warnings = append(warnings, warnOfDelays(image, &q)...)
	tooLarge, err := c.create(ctx, topic, true)
	if tooLarge != "" {
		warnings = append(warnings, tooLarge)
	}
	if err != nil || q.ValidateOnly && q.atPresent() {
		return &ForkedTopic{Warnings: warnings}, err
	}
	at, err := c.choosePoint(ctx, &q, source)
	if err != nil {
		return nil, fmt.Errorf("forking topic %s: %w", q.Source, err)
	}
	if at.Warning != "" {
		warnings = append(warnings, at.Warning)
	}
	if q.ValidateOnly {
		checked := &ForkedTopic{Warnings: warnings}
		for _, p := range at.Partitions {
			checked.Partitions = append(checked.Partitions, ForkedPartition{End: p.End})
		}
		return checked, nil
	}
	if topic.ID, err = NewTopicID(); err != nil {
		return nil, err
	}
	topic.Prepared = &msg.PreparedTopic{Incarnations: map[msg.NodeID]string{}, AutoFactor: source.AutoFactor,
		Marks: c.Image().Collector().Marks}
	for _, n := range image.Nodes() {
		topic.Prepared.Incarnations[n.ID] = n.Incarnation
	}
	began := c.Clock.Now()
	forked, err := c.prepareFork(&q, source, topic, at.Partitions)
	if err == nil && c.Clock.Now().Sub(began) > prepareLimit {
		err = msg.Errorf(kerr.RequestTimedOut, "its partitions took longer than %s; nothing was created, try again", prepareLimit)
	}
	if now, ok := c.Image().TopicByID(source.ID); err == nil && ok && len(now.Partitions) != len(source.Partitions) {
		err = msg.Errorf(kerr.InvalidPartitions, "it got more partitions meanwhile; nothing was created, try again")
	}
	if err == nil {
		history.passOn(image, topic, forked)
		_, err = c.create(ctx, topic, false)
	}
	if err != nil {
		return nil, fmt.Errorf("forking topic %s: %w", q.Source, err)
	}
	forked.Warnings = append(warnings, c.awaitCopies(ctx, forked)...)
	return forked, nil
}

// remainingRacks removes from a list the racks whose nodes have all left, which the controller would reject.
func remainingRacks(image *metadata.Image, list string) string {
	return strings.Join(slices.DeleteFunc(strings.Split(list, ","), func(rack string) bool {
		return !slices.ContainsFunc(image.Nodes(), func(n *metadata.Node) bool { return n.Rack == strings.TrimSpace(rack) })
	}), ",")
}

// describeFork returns the new topic, with the nodes and the configs of the source.
func describeFork(image *metadata.Image, source *metadata.Topic, q *ForkTopic) *msg.NewTopic {
	topic := &msg.NewTopic{Name: q.Name, Partitions: -1, ReplicationFactor: -1, Configs: map[string]*string{}}
	configs := maps.Clone(image.Overrides(msg.TopicResource, q.Source))
	maps.DeleteFunc(configs, func(key, _ string) bool { return !kinds.OfConfig(key).CarriedBy(kinds.Fork) })
	delete(configs, "remote.log.delete.on.disable") // an untiered fork would lose the records in its source's objects
	if racks, pinned := configs["leader.racks"]; pinned {
		configs["leader.racks"] = remainingRacks(image, racks)
	}
	if image.Overrides(msg.TopicResource, q.Source)[msg.DelayTargetConfig] != "" {
		maps.Copy(configs, kinds.KeepsPending)
	}
	if q.OnlyConfigs {
		configs = nil
	}
	for _, set := range []map[string]string{configs, q.Configs} {
		for key, value := range set {
			topic.Configs[key] = &value
		}
	}
	for _, p := range source.Partitions {
		var nodes []msg.NodeID
		for _, r := range p.Replicas {
			nodes = append(nodes, r.Node)
		}
		topic.Assignment = append(topic.Assignment, nodes)
	}
	return topic
}

func checkFork(image *metadata.Image, q *ForkTopic) (*metadata.Topic, error) {
	source, ok := image.Topic(q.Source)
	switch {
	case !ok:
		return nil, msg.Errorf(kerr.UnknownTopicOrPartition, "forking topic %q: it does not exist", q.Source)
	case source.Internal:
		return nil, msg.Errorf(kerr.InvalidTopicException, "forking topic %s: internal topics can't be forked", q.Source)
	case q.Ends == nil:
		q.Ends = slices.Repeat([]int64{-1}, len(source.Partitions))
	case len(q.Ends) != len(source.Partitions):
		return nil, msg.Errorf(kerr.InvalidRequest, "forking topic %s: %d offsets came for %d partitions", q.Source, len(q.Ends),
			len(source.Partitions))
	}
	return source, nil
}

// NewTopicID draws a topic id. It doesn't begin with a dash, like those that the controller draws.
func NewTopicID() (id msg.TopicID, err error) {
	for id == (msg.TopicID{}) || id.String()[0] == '-' {
		if _, err := rand.Read(id[:]); err != nil {
			return id, fmt.Errorf("drawing a topic id: %w", err)
		}
	}
	return id, nil
}

// create has the controller create a topic.
func (c *Client) create(ctx context.Context, t *msg.NewTopic, validateOnly bool) (warning string, _ error) {
	build := func() *msg.CreateTopics {
		own := *t
		own.Configs = maps.Clone(t.Configs)
		return &msg.CreateTopics{Topics: []*msg.NewTopic{&own}, ValidateOnly: validateOnly}
	}
	q, err := AwaitDuring(ctx, c, forkTimeout, build)
	if err != nil {
		return "", err
	}
	return q.Warning, q.Topics[0].Err
}

// prepareFork has the replicas of all partitions make the logs of the new ones, at the points if there are any.
func (c *Client) prepareFork(q *ForkTopic, source *metadata.Topic, t *msg.NewTopic, points []msg.ForkPoint) (*ForkedTopic, error) {
	forked := &ForkedTopic{ID: t.ID, Partitions: make([]ForkedPartition, len(source.Partitions))}
	t.Prepared.Partitions = make([]msg.PreparedPartition, len(source.Partitions))
	_, transactions := c.Image().Topic(msg.TransactionsTopic)
	return forked, eachPartition(source, func(p int) (err error) {
		f := &partitionFork{client: c, of: msg.TopicPartition{Topic: source.ID, Partition: int32(p)}, nodes: t.Assignment[p],
			request: msg.ForkPartition{Fork: msg.TopicPartition{Topic: t.ID, Partition: int32(p)}, End: q.Ends[p],
				Transactions: transactions}}
		if points != nil {
			f.request.End, f.request.Chosen = points[p].End, &points[p]
		}
		if t.Prepared.Partitions[p], err = f.prepare(); err != nil {
			return err
		}
		forked.Partitions[p] = ForkedPartition{LogStart: f.request.Point.LogStart, End: f.request.Point.End,
			Copying: slices.DeleteFunc(slices.Clone(f.nodes), func(n msg.NodeID) bool {
				return slices.Contains(t.Prepared.Partitions[p].Founders, n)
			})}
		return checkUntieredFork(c.Image(), q, f.request.Point.Remote != nil)
	})
}

// partitionFork prepares the fork of one partition.
type partitionFork struct {
	client  *Client
	of      msg.TopicPartition
	nodes   []msg.NodeID // of all replicas
	request msg.ForkPartition
}

// preparedReplica is the answer of one replica.
type preparedReplica struct {
	node msg.NodeID
	*msg.ForkPartition
	err error
}

// prepare asks the leader first, which determines the point, and then the other replicas. Those that have another log than
// the leader, or none in time, are no founders.
func (f *partitionFork) prepare() (p msg.PreparedPartition, err error) {
	leader, err := f.client.leaderOf(f.of)
	if err != nil {
		return p, err
	}
	answers := make(chan preparedReplica, len(f.nodes)+1)
	f.ask(leader, answers)
	first := <-answers
	if first.err != nil {
		return p, first.err
	}
	f.request.Point = first.Point
	p.Beginning = msg.Beginning{Last: first.Last, End: first.Point.End}
	ready := []msg.NodeID{leader}
	var awaited []msg.NodeID
	for _, node := range f.nodes {
		if node != leader && f.client.Image().Alive(node) {
			f.ask(node, answers)
			awaited = append(awaited, node)
		}
	}
	var late <-chan struct{}
	for len(awaited) > 0 {
		if late == nil && len(ready) > len(f.nodes)/2 {
			late = f.client.after(laggardWait)
		}
		select {
		case a := <-answers:
			awaited = slices.DeleteFunc(awaited, func(node msg.NodeID) bool { return node == a.node })
			if a.err == nil && a.Last == first.Last && a.Term == first.Term {
				ready = append(ready, a.node)
			}
		case <-late:
			awaited, late = slices.DeleteFunc(awaited, f.lags), nil
		}
	}
	for _, node := range f.nodes { // in the order of the assignment: the preferred leader first
		if slices.Contains(ready, node) {
			p.Founders = append(p.Founders, node)
		}
	}
	if len(p.Founders) == 0 {
		return p, msg.Errorf(kerr.NotLeaderForPartition, "partition %d is moving; try again", f.of.Partition)
	}
	return p, nil
}

// ask sends the request to the replica on a node.
func (f *partitionFork) ask(node msg.NodeID, answers chan<- preparedReplica) {
	q := f.request
	go func() {
		answers <- preparedReplica{node, &q, f.client.requestWithin(replicaTimeout, node, msg.PartitionName(f.of), &q)}
	}()
}
