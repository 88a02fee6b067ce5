package explain

import (
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/ops/redrive"
)

// Queue describes a share group. It is the response to GET /admin/groups/{group}/queue.
type Queue struct {
	Group string `json:"group"`
	State string `json:"state"`
	// Members are Kafka clients, and Workers those of NATS, HTTP and the Go client.
	Members int `json:"members"`
	Workers int `json:"workers"`
	// DeadLetterTopic is "" if the group has none, or if the client may not describe it. Drops means the former.
	DeadLetterTopic string `json:"dead_letter_topic,omitempty"`
	Drops           bool   `json:"drops"`
	// Total is the sum over the partitions. Its lag leaves out those whose lag is not known.
	Total QueueCounts `json:"total"`
	// Partitions are those that the group has read, in the topics that the client may describe. Partial means that there are others.
	Partitions []QueuePartition `json:"partitions"`
	Partial    bool             `json:"partial,omitempty"`
	Verdict    *Verdict         `json:"verdict"`

	fullDisk fullDisk
}

// QueueCounts count a share group's records by their state. Those of unfinished ones are up to a few seconds old.
type QueueCounts struct {
	// Lag counts the unfinished records: the sum of the next five. Lag and Waiting are -1 if the end of the log is not known.
	Lag int64 `json:"lag"`
	// Records wait for a worker, are locked by one, wait for their backoff, for an earlier record with their key, or for their dead letter
	// to be written.
	Waiting  int64 `json:"waiting"`
	Locked   int64 `json:"locked"`
	Retrying int64 `json:"retrying"`
	Blocked  int64 `json:"blocked"`
	Dying    int64 `json:"dying"`
	// DeadLettered and Dropped count the records that were ever given up, with and without a dead letter.
	DeadLettered int64 `json:"dead_lettered"`
	Dropped      int64 `json:"dropped"`
	// Lost counts the offsets that were deleted unfinished. Expiring estimates the unfinished ones that retention deletes soon.
	Lost     int64 `json:"lost"`
	Expiring int64 `json:"expiring"`
}

// QueuePartition is how far a share group has come in a partition.
type QueuePartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Start is the offset before which all records are finished. End is that of the log, or -1.
	Start int64 `json:"start"`
	End   int64 `json:"end"`
	QueueCounts
	// Reason is a keyword for the cause of the lag, or "" if there is none. Why explains it in a sentence.
	Reason string `json:"reason,omitempty"`
	Why    string `json:"why,omitempty"`
	// BlockedKey is the key behind which most records wait.
	BlockedKey *msg.ShareBlocker `json:"blocked_key,omitempty"`

	// problem is what the partition's leader has reported. blocker is the transaction that the waiting records are behind.
	problem string
	blocker *Blocker
}

func (c *QueueCounts) add(o QueueCounts) {
	*c = QueueCounts{c.Lag + max(o.Lag, 0), c.Waiting + max(o.Waiting, 0), c.Locked + o.Locked, c.Retrying + o.Retrying,
		c.Blocked + o.Blocked, c.Dying + o.Dying, c.DeadLettered + o.DeadLettered, c.Dropped + o.Dropped, c.Lost + o.Lost,
		c.Expiring + o.Expiring}
}

// countsOf fits the reported activity into the lag, which is more recent.
func countsOf(d *msg.DescribedShare) QueueCounts {
	c := QueueCounts{d.Lag, d.Lag, int64(d.Locked), int64(d.Retrying), int64(d.Blocked), int64(d.Dying), d.DeadLettered, d.Dropped,
		d.Lost, min(d.Expiring, max(d.Lag, 0))}
	if d.Lag >= 0 {
		for _, n := range []*int64{&c.Dying, &c.Retrying, &c.Locked, &c.Blocked} {
			*n = min(*n, c.Waiting)
			c.Waiting -= *n
		}
	}
	return c
}

// DescribeQueue describes a share group, and explains why it is behind. The client must have permission to describe the group.
func DescribeQueue(c *admin.Client, authority *auth.Authority, client *auth.Client, name string) (*Queue, error) {
	g, err := report(c, name)
	if err != nil {
		return nil, err
	}
	s, err := inquiry{c, authority, client}.queueStory(g)
	if err != nil {
		return nil, err
	} else if s == nil {
		return nil, msg.Errorf(kerr.GroupIDNotFound, "group %.255s is not a share group: see /admin/groups/GROUP/why", name)
	}
	return s.Queue, nil
}

// story explains a group of any type.
func (in inquiry) story(g *msg.ExplainGroup) (*GroupStory, error) {
	if s, err := in.queueStory(g); s != nil || err != nil {
		return s, err
	}
	return in.explain(g), nil
}

// verdict returns that of a group of any type.
func (in inquiry) verdict(g *msg.ExplainGroup) *Verdict {
	s, err := in.story(g)
	if err != nil {
		return &Verdict{Reason: lagUnknown, Unknown: len(g.Partitions)}
	}
	return s.Verdict
}

// queueStory explains a share group, as far as the client may see it. It returns nil for a group of another type.
func (in inquiry) queueStory(g *msg.ExplainGroup) (*GroupStory, error) {
	shares := &msg.DescribeShares{Group: g.Group}
	if err := askCoordinator(in.Client, route.Groups, g.Group, shares); errors.Is(err, kerr.GroupIDNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	q, now := in.newQueue(g, shares), in.Clock.Now()
	s := &GroupStory{State: g.State, Events: []msg.GroupEvent{}, Partitions: []GroupPartition{}, Partial: q.Partial, Queue: q}
	if !q.Partial {
		s.Events, s.Lags = append(s.Events, g.Events...), g.Lags
	}
	progress := map[place]msg.GroupProgress{}
	for _, p := range g.Partitions {
		progress[place{p.Topic, p.Partition}] = msg.GroupProgress{Committed: p.Committed, At: p.At, Rate: p.Rate}
	}
	in.measureQueue(q)
	read := 0.0
	for _, p := range q.Partitions {
		if seen := progress[place{p.Topic, p.Partition}]; now.Sub(seen.At) < commitSpan {
			read += max(seen.Rate, 0)
		}
	}
	q.judge(trendOf(s.Lags, read, now), read)
	for _, p := range q.Partitions {
		one := newGroupPartition(msg.GroupProgress{Topic: p.Topic, Partition: p.Partition, Committed: -1, Rate: -1}, now)
		one.Committed, one.End, one.Lag, one.Reason, one.Why, one.Transaction = p.Start, p.End, p.Lag, p.Reason, p.Why, p.blocker
		s.Partitions = append(s.Partitions, one)
	}
	s.Verdict = q.Verdict
	return s, nil
}

func (in inquiry) newQueue(g *msg.ExplainGroup, shares *msg.DescribeShares) *Queue {
	hidden := func(topic string) bool { return !rights.ListedTopic.Shows(in.authority, in.client, topic) }
	q := &Queue{Group: g.Group, State: g.State, Members: shares.Members, Workers: shares.Workers, Partitions: []QueuePartition{},
		Partial:  slices.ContainsFunc(g.Partitions, func(p msg.GroupProgress) bool { return hidden(p.Topic) }),
		fullDisk: in.fullDiskOf(g.Group)}
	letters := in.groupConfig(g.Group, configs.DeadLetterTopic)
	if q.Drops = letters == ""; !q.Drops && !hidden(letters) {
		q.DeadLetterTopic = letters
	}
	for i := range shares.Partitions {
		d := &shares.Partitions[i]
		if hidden(d.Topic) {
			continue
		}
		p := QueuePartition{Topic: d.Topic, Partition: d.Partition, Start: d.Start, QueueCounts: countsOf(d), problem: d.Problem}
		if p.problem != "" && p.Dying > 0 && q.DeadLetterTopic == "" { // the text names the topic
			p.problem = "dead letters can't be written; the cause is shown with permission to describe their topic"
		}
		if p.Blocked > 0 && d.Blocker.Behind > 0 {
			p.BlockedKey = &d.Blocker
			if !rights.ListedRecords.Shows(in.authority, in.client, d.Topic) {
				p.BlockedKey.Key = ""
			}
		}
		q.Partitions = append(q.Partitions, p)
		q.Total.add(p.QueueCounts)
	}
	return q
}

// groupConfig returns a config that has no default of the broker, or "" if it is not set.
func (in inquiry) groupConfig(group, name string) string {
	return strings.TrimSpace(in.Image().Overrides(msg.GroupResource, group)[name])
}

// measureQueue adds the ends of the logs, and the transactions behind which all waiting records of a partition are.
func (in inquiry) measureQueue(q *Queue) {
	var all, waiting []place
	for _, p := range q.Partitions {
		if all = append(all, place{p.Topic, p.Partition}); p.Waiting > 0 {
			waiting = append(waiting, place{p.Topic, p.Partition})
		}
	}
	for i, log := range in.logSpans(all) {
		q.Partitions[i].End = log.end
	}
	if len(waiting) == 0 || in.groupConfig(q.Group, "share.isolation.level") != "read_committed" {
		return
	}
	stable, held := in.stableOffsets(waiting), map[place]int64{}
	for i, p := range q.Partitions {
		if offset, known := stable[all[i]]; known && p.End-offset >= p.Waiting {
			held[all[i]] = offset
		}
	}
	blockers := in.findBlockers(held)
	for i := range q.Partitions {
		q.Partitions[i].blocker = blockers[all[i]]
	}
}

// keepsProgress reports whether a group only remembers which dead letters were sent back. Nobody is going to read its lag.
func keepsProgress(group string) bool { return strings.HasPrefix(group, redrive.GroupPrefix) }
