//go:build e2e

package publishing

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/poll"
)

// askGroup sends a request to the group g, and returns the first message of the response.
func askGroup[A any](h *testNode, verb string, request any) (response A) {
	h.t.Helper()
	body, err := json.Marshal(request)
	if err != nil {
		h.t.Fatal(err)
	}
	m, err := h.nats.Request(protocol.GroupSubject("g", verb), body, patience)
	if err != nil {
		h.t.Fatal(err)
	}
	if err := json.Unmarshal(m.Data, &response); err != nil {
		h.t.Fatalf("%s: got %s, want JSON: %v", verb, m.Data, err)
	}
	return response
}

// awaitStable waits until a stable description has these offsets.
func (h *testNode) awaitStable(want ...string) {
	h.t.Helper()
	poll.NoError(h.t, func() error {
		d := askGroup[model.Description](h, protocol.VerbDescribe, model.DescribeRequest{Stable: true})
		var got []string
		for _, o := range d.Offsets {
			got = append(got, fmt.Sprintf("%d: %d %s%s", o.Partition, o.Offset, o.Metadata, errorName(o.Error)))
		}
		return poll.Want(d.Stable && d.Error == nil && slices.Equal(got, want), "got %q in %+v, want %q", got, d, want)
	})
}

func TestStableDescriptionReportsPendingOffsets(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("t", 3, nil)
	tx := h.initTransactions("bank")
	at := func(partition int32, offset int64, metadata string) model.Position {
		return model.Position{Topic: "t", Partition: partition, Offset: offset, Metadata: metadata}
	}
	for _, q := range []model.CommitRequest{
		{Offsets: []model.Position{at(0, 1, "a"), at(1, 2, "b")}},
		{Offsets: []model.Position{at(1, 3, "c"), at(2, 4, "d")}, Transaction: &tx},
	} {
		if got := askGroup[model.OffsetsAnswer](h, protocol.VerbCommit, q); got.Error != nil {
			t.Fatalf("committing: got %v, want no error", got.Error)
		}
	}
	h.awaitStable("0: 1 a", "1: -1 UNSTABLE_OFFSET_COMMIT", "2: -1 UNSTABLE_OFFSET_COMMIT")
	got := askGroup[model.Description](h, protocol.VerbDescribe, nil)
	if got.Stable || len(got.Offsets) != 2 || got.Offsets[1].Offset != 2 {
		t.Errorf("without stable: got %+v, want the two committed offsets", got)
	}
	if _, err := ask[model.Producer](h, protocol.EndTransaction, model.EndedTransaction{Transaction: tx, Commit: true}); err != nil {
		t.Fatal(err)
	}
	h.awaitStable("0: 1 a", "1: 3 c", "2: 4 d")
}

// settle pulls for managed members of the topics t and u, with the range assignor, until all have partitions and together have 6.
func (h *testNode) settle(members ...string) []model.Status {
	h.t.Helper()
	all := make([]model.Status, len(members))
	for late := time.Now().Add(patience); time.Now().Before(late); {
		total, each := 0, true
		for i, id := range members {
			all[i] = askGroup[model.Status](h, protocol.VerbPull, model.PullRequest{WaitMillis: 10,
				Membership: model.Membership{Member: id, Topics: []string{"t", "u"}, Assignor: model.AssignorRange, Managed: true},
				Receipt:    model.Receipt{Revoked: all[i].Revoking}})
			each = each && len(all[i].Assignment) == 2
			for _, t := range all[i].Assignment {
				total += len(t.Partitions)
			}
		}
		if each && total == 6 {
			return all
		}
	}
	h.t.Fatalf("got %+v, want 6 partitions, and both topics for each member", all)
	return nil
}

func newGroupNode(t *testing.T) *testNode {
	h := newTestNode(t, "group.consumer.min.heartbeat.interval.ms=50", "group.consumer.heartbeat.interval.ms=50")
	h.topic("t", 3, nil)
	h.topic("u", 3, nil)
	return h
}

func TestRangeAssignorGivesMembersMatchingPartitions(t *testing.T) {
	t.Parallel()
	h := newGroupNode(t)
	for _, s := range h.settle("a", "b") {
		if got, want := s.Assignment[1].Partitions, s.Assignment[0].Partitions; !slices.Equal(got, want) {
			t.Errorf("member %s: got %v of u, want %v as of t", s.Member, got, want)
		}
	}
	q := model.PullRequest{Membership: model.Membership{Member: "c", Topics: []string{"t"}, Assignor: "sticky"}}
	want := `invalid assignor: got "sticky", want uniform or range`
	if got := askGroup[model.Status](h, protocol.VerbPull, q).Error; got == nil || got.Message != want {
		t.Errorf("got the error %v, want %s", got, want)
	}
}

func TestCommitInEarlierEpochIsRejectedOnlyForLostPartitions(t *testing.T) {
	t.Parallel()
	h := newGroupNode(t)
	tx, epoch := h.initTransactions("bank"), h.settle("a")[0].MemberEpoch
	shared := h.settle("a", "b")
	kept, lost := shared[0].Assignment[0].Partitions[0], shared[1].Assignment[0].Partitions[0]
	check := func(when string) {
		for want, in := range map[string]*model.Transaction{"STALE_MEMBER_EPOCH": nil, "ILLEGAL_GENERATION": &tx} {
			got := askGroup[model.OffsetsAnswer](h, protocol.VerbCommit, model.CommitRequest{Member: "a", MemberEpoch: epoch,
				Transaction: in, Offsets: []model.Position{{Topic: "t", Partition: kept}, {Topic: "t", Partition: lost}}})
			if errorName(got.Error) != want || got.Offsets[0].Error != nil || errorName(got.Offsets[1].Error) != want {
				t.Errorf("%s: got %+v, want %s for partition %d only", when, got, want, lost)
			}
		}
	}
	check("while another member has the partition")
	askGroup[model.Status](h, protocol.VerbLeave, model.LeaveRequest{Member: "b"})
	h.settle("a")
	check("after it has returned")
}

func TestFailedEntryMarksACommitButNotASeek(t *testing.T) {
	t.Parallel()
	h := newGroupNode(t)
	h.settle("a")
	const entries = `[{"topic":"t","partition":0,"offset":0},{"topic":"t","partition":7,"offset":0}]`
	for _, c := range [][3]string{{protocol.VerbCommit, "offsets", "UNKNOWN_TOPIC_OR_PARTITION"}, {protocol.VerbSeek, "positions", ""}} {
		m, err := h.nats.Request(protocol.GroupSubject("g", c[0]), fmt.Appendf(nil, `{"member":"a",%q:%s}`, c[1], entries), patience)
		succeed(t, err)
		var got model.OffsetsAnswer
		succeed(t, json.Unmarshal(m.Data, &got))
		if m.Header.Get(protocol.ErrorName) != c[2] || errorName(got.Error) != c[2] || len(got.Offsets) != 2 ||
			got.Offsets[0].Error != nil || got.Offsets[1].Error == nil {
			t.Errorf("%s: got %v %s, want the error %q, and both entries", c[0], m.Header, m.Data, c[2])
		}
	}
}

// The Go client of release 0.9.0 repeats a request with a retriable error until its timeout.
func TestGoClientFindsAnUnknownTopicOnlyInTheEntriesOfItsCommit(t *testing.T) {
	t.Parallel()
	h := newGroupNode(t)
	q := model.PullRequest{Membership: model.Membership{Member: "a", Topics: []string{"t"}, Managed: true, Format: model.FormatBatches},
		WaitMillis: 10}
	poll.Until(t, "the member has partitions", func() bool { return len(askGroup[model.Status](h, protocol.VerbPull, q).Assignment) > 0 })
	for want, at := range map[string]model.Position{"": {Topic: "deleted"}, "INVALID_REQUEST": {Topic: "t", Offset: -1}} {
		got := askGroup[model.OffsetsAnswer](h, protocol.VerbCommit, model.CommitRequest{Member: "a", Offsets: []model.Position{at}})
		if errorName(got.Error) != want || len(got.Offsets) != 1 || got.Offsets[0].Error == nil {
			t.Errorf("%+v: got %+v, want a failed entry, and %q as the response's error", at, got, want)
		}
	}
}

func TestPatternLeavesOutStagingTopicsUnlessTheyAreNamed(t *testing.T) {
	t.Parallel()
	h := newGroupNode(t)
	h.topic("t-later", 1, map[string]*string{due.TargetConfig: new("t")})
	for _, c := range [][2][]string{{nil, {"t"}}, {{"t-later"}, {"t", "t-later"}}} {
		q := model.PullRequest{Membership: model.Membership{Member: "a", Topics: c[0], Pattern: "t.*"}, WaitMillis: 10}
		poll.NoError(t, func() error {
			var got []string
			for _, assigned := range askGroup[model.Status](h, protocol.VerbPull, q).Assignment {
				got = append(got, assigned.Topic)
			}
			return poll.Want(slices.Equal(got, c[1]), "with the topics %q: got %q, want %q", c[0], got, c[1])
		})
	}
}

// A client repeats its pull after a reconnect or a timeout, and takes the next status for the response to that.
func TestRepeatedPullWithTheSameInboxGetsOneResponse(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("t", 1, nil)
	h.publish(message("troupe.t", "first"))
	inbox, err := h.nats.SubscribeSync(h.nats.NewInbox())
	succeed(t, err)
	pull := func() {
		succeed(t, h.nats.PublishRequest(protocol.GroupSubject("g", protocol.VerbPull), inbox.Subject,
			[]byte(`{"member":"m","topics":["t"],"wait_ms":300000}`)))
	}
	response := func() (values []string) {
		for {
			m, err := inbox.NextMsg(patience)
			succeed(t, err)
			if m.Header.Get(protocol.StatusHeader) != "" {
				return values
			}
			values = append(values, string(m.Data))
		}
	}
	poll.Until(t, "the member has the partition", func() bool { pull(); return len(response()) > 0 })
	commit := model.CommitRequest{Member: "m", Offsets: []model.Position{{Topic: "t", Offset: 1}}}
	poll.Until(t, "the commit succeeds", func() bool { return askGroup[model.OffsetsAnswer](h, protocol.VerbCommit, commit).Error == nil })

	pull()
	pull()
	askGroup[model.Status](h, protocol.VerbCredit, model.CreditRequest{Member: "m"}) // its response shows that both pulls have arrived
	h.publish(message("troupe.t", "second"))
	if got := response(); !slices.Equal(got, []string{"second"}) {
		t.Errorf("got a response with %q, want the one with the second record", got)
	}
}
