package redrive

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/budget"
)

const (
	// stepTime is after how long a request begins no further round.
	stepTime = time.Second
	// maxNamedGone limits the records that one response names as gone.
	maxNamedGone = 100
	// roundBytes is the memory for the letters of a round, and partitionBytes that for a partition of the group or of its dead letters.
	roundBytes, partitionBytes = 1 << 20, 512
	// coordinatorTimeout limits how long a coordinator is waited for.
	coordinatorTimeout = 10 * time.Second
)

// Plan is the body of a request. The first one of a run has no Topic and no Ranges. Later ones are the Next of the previous response.
type Plan struct {
	// Topic is the dead-letter topic, and Ranges are its offsets that have yet to be looked at.
	Topic  string  `json:"topic,omitempty"`
	Ranges []Range `json:"ranges,omitempty"`
	// Republish has the copy in a letter published to its topic if the record is gone. That needs Write on the topic.
	Republish bool `json:"republish,omitempty"`
	// DeadLetterTopic names the topic that a program passes to the SDK's DeadLetter. The copies in its letters are published, to RetryTopic
	// or else to the topics that they came from.
	DeadLetterTopic string `json:"dead_letter_topic,omitempty"`
	RetryTopic      string `json:"retry_topic,omitempty"`
}

// Range has the offsets of a partition from From up to but not including Until.
type Range struct {
	Partition int32 `json:"partition"`
	From      int64 `json:"from"`
	Until     int64 `json:"until"`
}

// Result counts what has become of dead letters.
type Result struct {
	// Sent counts the records that the group gets again.
	Sent int64 `json:"sent"`
	// Gone counts those that their topic no longer has, or in whose partition the group has no offsets. GoneRecords names the first ones.
	// With Plan.DeadLetterTopic, they are those whose letter has no whole copy, or whose copy was rejected.
	Gone        int64    `json:"gone"`
	GoneRecords []Origin `json:"gone_records"`
	// Skipped counts the records of the dead-letter topic that are no letters of this group. OfStreams counts those of them that a
	// stream application has written.
	Skipped   int64 `json:"skipped"`
	OfStreams int64 `json:"of_streams,omitempty"`
	// Republished counts the copies that were published, and Copies the gone records whose letter has one that was not.
	Republished int64 `json:"republished,omitempty"`
	Copies      int64 `json:"copies,omitempty"`
	// Rejection is why the first copy that was to be published was not.
	Rejection string `json:"rejection,omitempty"`
}

// Add adds the result of a later request.
func (r *Result) Add(o Result) {
	r.Sent, r.Gone, r.Skipped, r.OfStreams = r.Sent+o.Sent, r.Gone+o.Gone, r.Skipped+o.Skipped, r.OfStreams+o.OfStreams
	r.Republished, r.Copies, r.Rejection = r.Republished+o.Republished, r.Copies+o.Copies, cmp.Or(r.Rejection, o.Rejection)
	r.GoneRecords = append(r.GoneRecords, o.GoneRecords[:max(0, min(len(o.GoneRecords), maxNamedGone-len(r.GoneRecords)))]...)
}

// Origin is the record that a dead letter points to.
type Origin struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// Progress is the response to a request: what that one has done, and what remains.
type Progress struct {
	Result
	// Examined and Remaining count offsets of the dead-letter topic. The run is complete when none remain.
	Examined  int64 `json:"examined"`
	Remaining int64 `json:"remaining"`
	Next      Plan  `json:"next"`
	// Waiting says why the next request should wait a moment, or is "".
	Waiting string `json:"waiting,omitempty"`
}

// Sender serves the requests of a node. It is safe for concurrent use.
type Sender struct {
	Broker    func() *broker.Broker
	Authority *auth.Authority
	// busy has the groups with a request in progress.
	busy    sync.Map
	tallies tallies
}

// step is one request.
type step struct {
	broker    *broker.Broker
	authority *auth.Authority
	client    *auth.Client
	group     string
	topic     *metadata.Topic
	// mayRead returns an error once the client has lost access to the topic.
	mayRead func() error
	// read has the partitions in which the group has offsets, as origins with offset 0. For a consumer, partition 0 stands for its topic.
	read map[Origin]bool
	// isShareGroup and otherGroups are looked up only for the letters of the SDK's DeadLetter, which workers can use, too.
	isShareGroup bool
	otherGroups  []msg.ListedGroup
	bookmarks    map[int32]bookmark
	// copyMemory is what is reserved for the copies of a round.
	copyMemory int
	// onlyCounts is set for a Backlog. That waits for no failover, so that one queue does not hold up the counts of the others.
	onlyCounts bool
	Progress
}

// Send sends back the next dead letters of a group. The client needs Read on the group, on its dead-letter topic, and on the topics that
// the letters point to. For a consumer's letters, it needs Write on their destination instead of the last. ctx has the
// reservation of the request.
func (s *Sender) Send(ctx context.Context, client *auth.Client, group string, plan Plan) (*Progress, error) {
	t := &step{broker: s.Broker(), authority: s.Authority, client: client, group: group, read: map[Origin]bool{},
		bookmarks: map[int32]bookmark{}}
	if err := rights.JoinGroup.Check(s.Authority, client, group); err != nil {
		return nil, err
	}
	if err := plan.checkOptions(); err != nil {
		return nil, err
	}
	if _, busy := s.busy.LoadOrStore(group, true); busy {
		return nil, msg.Errorf(kerr.ReassignmentInProgress, "the dead letters of group %.255s are being sent back: wait until that ends",
			group)
	}
	defer s.busy.Delete(group)
	err := t.prepare(ctx, plan)
	if err == nil {
		err = t.run(ctx)
	}
	if moved := t.Sent + t.Republished; moved > 0 || err != nil { // other steps only wait or skip
		c := audit.Change{Action: "redrive-dead-letters", Resource: audit.Group, Name: group, Err: err}
		t.broker.Audit().Record(client, c.With("records=%d", moved).AfterSteps(moved > 0))
	}
	return &t.Progress, err
}

// prepare looks up what the rounds need. It waits for failovers itself, since it has no plan yet with which the client could continue.
func (t *step) prepare(ctx context.Context, plan Plan) error {
	t.Next = plan
	if err := t.retry(ctx, isFailover, func() error { return t.findTopic(plan) }); err != nil {
		return err
	}
	if n := roundBytes + partitionBytes*(len(t.read)+len(t.topic.Partitions)); !budget.FromContext(ctx).Grow(ctx.Done(), n) {
		return msg.Errorf(kerr.RequestTimedOut, "the request ended while it waited for %d bytes of memory: try again", n)
	}
	return t.retry(ctx, isFailover, func() error {
		err := t.loadBookmarks()
		if err == nil && plan.ofConsumer() {
			err = t.findReaders()
		}
		if err == nil && plan.Topic == "" {
			t.Next, err = t.newPlan(ctx)
		}
		return err
	})
}

// findQueue looks up the partitions of a share group, and returns the name of its dead-letter topic.
func (t *step) findQueue() (string, error) {
	shares := &msg.DescribeShares{Group: t.group}
	if err := t.coordinate(t.group, shares); errors.Is(err, kerr.GroupIDNotFound) {
		return "", msg.Errorf(kerr.GroupIDNotFound, "share group %.255s not found; for a consumer group, name the topic of its letters "+
			"with --dead-letter-topic", t.group)
	} else if err != nil {
		return "", err
	}
	for _, p := range shares.Partitions {
		t.read[Origin{Topic: p.Topic, Partition: p.Partition}] = true
	}
	name := t.broker.Shares().Config(t.group).DeadLetters
	if name == "" {
		return "", msg.Errorf(kerr.InvalidRequest, "group %.255s has no dead-letter topic, so it drops the records that it gives up: "+
			"set %s", t.group, configs.DeadLetterTopic)
	}
	return name, nil
}

// findTopic looks up the dead-letter topic, and checks that the plan is one for that.
func (t *step) findTopic(plan Plan) (err error) {
	name := plan.DeadLetterTopic
	if plan.ofConsumer() {
		err = t.checkNamedTopics()
	} else {
		name, err = t.findQueue()
	}
	if err != nil {
		return err
	}
	t.mayRead = func() error { return rights.Consume.Check(t.authority, t.client, name) }
	err = t.mayRead()
	if err == nil {
		t.topic, err = t.broker.Topic(t.client, name)
	}
	switch {
	case err != nil:
		return err
	case plan.Topic != name && (plan.Topic != "" || len(plan.Ranges) > 0):
		return msg.Errorf(kerr.InvalidRequest, "invalid topic: got %.255q, want the group's dead-letter topic %q: begin again",
			plan.Topic, name)
	}
	previous := int32(-1)
	for _, r := range plan.Ranges {
		if r.Partition <= previous || !t.topic.Has(r.Partition) || r.From < 0 || r.Until < r.From {
			return msg.Errorf(kerr.InvalidRequest, "invalid range: got %+v, want those of the previous response", r)
		}
		previous = r.Partition
	}
	return nil
}

func (t *step) loadBookmarks() error {
	q := &msg.FetchOffsets{Group: GroupPrefix + t.group, MemberEpoch: msg.Unassigned, All: true}
	if err := t.coordinate(q.Group, q); errors.Is(err, kerr.GroupIDNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	for _, o := range q.Offsets {
		if o.Topic == t.topic.Name && o.Err != nil {
			return o.Err
		} else if o.Topic == t.topic.Name && o.Offset >= 0 {
			t.bookmarks[o.Partition] = parseBookmark(o.Offset, o.Metadata)
		}
	}
	return nil
}

// newPlan returns the plan for all that the dead-letter topic has now.
func (t *step) newPlan(ctx context.Context) (Plan, error) {
	plan := t.Next
	plan.Topic = t.topic.Name
	for p := range int32(len(t.topic.Partitions)) {
		log, err := t.broker.Reader().Status(ctx, t.client, t.topic.Name, p, model.Start{From: model.FromEarliest}, "")
		if err != nil {
			return plan, err
		}
		plan.Ranges = append(plan.Ranges, Range{p, log.LogStart, log.HighWatermark})
	}
	return plan, nil
}

// run does rounds for a while. It returns an error only if it has nothing to report: the next request meets it again.
func (t *step) run(ctx context.Context) (err error) {
	clock := t.broker.Admin().Clock
	t.GoneRecords = []Origin{}
	until, before := clock.Now().Add(stepTime), t.dropFinished()
	for t.Remaining = before; err == nil && t.Remaining > 0 && clock.Now().Before(until); t.Remaining = t.dropFinished() {
		err = t.round(ctx, &t.Next.Ranges[0])
	}
	t.Examined = before - t.Remaining
	switch unsaved := new(unsavedError); {
	case errors.As(err, &unsaved):
		return err
	case passes(err):
		t.Waiting = err.Error()
	case t.Sent+t.Republished+t.Gone+t.Skipped == 0:
		return err
	}
	return nil
}

// passes reports whether an error goes away by itself.
func passes(err error) bool {
	code := kerr.TypedErrorForCode(msg.Code(err))
	return code != nil && code.Retriable && code != kerr.UnknownTopicOrPartition && code != kerr.UnknownTopicID &&
		code != kerr.CorruptMessage
}

// dropFinished removes from the plan what the bookmarks have passed, and returns how many offsets remain.
func (t *step) dropFinished() (remaining int64) {
	for i := range t.Next.Ranges {
		r := &t.Next.Ranges[i]
		mark := t.bookmarks[r.Partition]
		r.From = mark.next(r.From, t.Next.publishes())
		remaining += max(r.Until-r.From, 0)
	}
	t.Next.Ranges = slices.DeleteFunc(t.Next.Ranges, func(r Range) bool { return r.From >= r.Until })
	return remaining
}

// coordinate waits for a group's coordinator. After an error the request must not be read.
func (t *step) coordinate(group string, q route.Request) error {
	done := make(chan error, 2)
	late := t.broker.Admin().Clock.AfterFunc(coordinatorTimeout, func() {
		done <- msg.Errorf(kerr.RequestTimedOut, "the coordinator of group %.255s did not respond within %v", group, coordinatorTimeout)
	})
	defer late.Stop()
	t.broker.SendToGroup(group, q, func(err error) { done <- err })
	return <-done
}
