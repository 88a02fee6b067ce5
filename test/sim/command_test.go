package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/sim/internal/proxy"
)

func TestCommandHasAllFaultsUnlessItLeavesSomeOut(t *testing.T) {
	backlog := []instanceAction{largeBacklog}
	usual := (&trial{seed: 1, lenient: true, noOutages: true}).drawFaults()
	for _, tt := range []struct {
		command Command
		want    []instanceAction
	}{
		{Command{}, slices.Concat(backlog, outageActions)},
		{Command{NoOutages: true}, backlog},
		{Command{Lenient: true}, outageActions},
	} {
		x := &trial{seed: 1}
		newCommandStage(t.Context(), tt.command, x)
		faults := x.drawFaults()
		var got []instanceAction
		for _, f := range faults[len(usual):] {
			got = append(got, f.action)
		}
		if !slices.Equal(faults[:len(usual)], usual) || !slices.Equal(got, tt.want) {
			t.Errorf("NoOutages %t, Lenient %t: got %v, want %v and then %q", x.noOutages, x.lenient, faults, usual, tt.want)
		}
	}
}

func TestEachTopicGetsItsSamplesInTurn(t *testing.T) {
	s := newSampler(&Command{Topic: "a", MoreTopics: []string{"b"}, Samples: []client.Message{
		{Value: []byte("{{n}}")}, {Topic: "b", Value: []byte("ping {{no-result}}")},
	}})
	for n, want := range []string{"a,0,rec-00000", "a,1,rec-00001", "b,2,rec-00002", "b,ping,"} {
		id, m := s.record(n)
		if got := fmt.Sprintf("%s,%s,%s", m.Topic, m.Value, id); got != want {
			t.Errorf("record %d: got %q, want %q", n, got, want)
		}
	}
}

func TestResultCountsEachOfItsRecordsOnce(t *testing.T) {
	s := newCommandStage(t.Context(), Command{Topic: "t"}, &trial{})
	want := []string{"rec-00001", "rec-00002"}
	for _, id := range want {
		s.trial.records.add(id, client.Message{}, required)
	}
	got := s.findResultIDs(client.Message{Key: []byte("rec-00002"), Value: []byte("REC-00002 rec-00001 rec-00003")})
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLookupFailsIfNoneIsStoredAndWarnsIfSomeAreMissing(t *testing.T) {
	for lookup, want := range map[string]string{"true": "", `test "$1" = x`: "warning", "false": atLeastOnce} {
		x := &trial{}
		s := newCommandStage(t.Context(), Command{Topic: "t", Lookup: lookup}, x)
		if err := s.broker.open(t.TempDir()); err != nil {
			t.Fatal(err)
		}
		for _, id := range []string{"x", "y"} {
			x.records.add(id, client.Message{}, required)
			x.countProcessed("a", id)
		}
		go func() {
			defer s.end(errTrialOver)
			s.checkDatabase()
		}()
		<-x.over
		s.broker.close()
		got := x.found.guarantee
		if s.lookupWarning.Load() != nil {
			got += "warning"
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", lookup, got, want)
		}
	}
}

func TestHintForACrashNeedsEvidence(t *testing.T) {
	i := &commandInstance{name: "a"}
	s := &commandStage{instances: []*commandInstance{i}}
	check := func(want string) {
		t.Helper()
		got := s.suggestCause(finding{guarantee: noCrash, instance: "a"})
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got the hint %q, want %q", got, want)
		}
	}
	check("")
	i.sawTopic(new("refunds"), kerr.UnknownTopicOrPartition.Code)
	check("refunds, which does not exist")
	i.sawTopic(new("refunds"), 0)
	check("")
	i.printed.add("OSError: [Errno 98] Address already in use")
	check("its own ports")
}

func TestOutageOfOffsetsBeginsAfterAnAssignment(t *testing.T) {
	x := &trial{timeline: newTimeline(time.Now(), nil)}
	o := &outage{action: offsetsRejected, loaded: make(chan struct{})}
	close(o.loaded)
	x.outage.Store(o)
	var got []bool
	for _, q := range []kmsg.Request{
		&kmsg.OffsetFetchRequest{}, &kmsg.SyncGroupRequest{}, &kmsg.OffsetCommitRequest{}, &kmsg.OffsetFetchRequest{},
	} {
		rejection, _ := x.disturbKafka("a", q)
		got = append(got, rejection != nil || o.begun.Load())
	}
	if want := []bool{false, false, false, true}; !slices.Equal(got, want) {
		t.Errorf("got the rejections %v, want %v", got, want)
	}
}

func TestEachVersionOfARejectedOffsetFetchHasTheError(t *testing.T) {
	for version := range kmsg.NewPtrOffsetFetchRequest().MaxVersion() + 1 {
		q := &kmsg.OffsetFetchRequest{
			Version: version, Topics: []kmsg.OffsetFetchRequestTopic{{Partitions: []int32{0}}},
			Groups: []kmsg.OffsetFetchRequestGroup{{Topics: []kmsg.OffsetFetchRequestGroupTopic{{Partitions: []int32{0}}}}},
		}
		r := kmsg.OffsetFetchResponse{Version: version}
		err := r.ReadFrom(rejectAsLoading(q).AppendTo(nil))
		code := kerr.CoordinatorLoadInProgress.Code
		got, want := []int16{r.ErrorCode}, []int16{code, code}
		if version < 2 {
			want[0] = 0
		}
		for _, topic := range r.Topics {
			got = append(got, topic.Partitions[0].ErrorCode)
		}
		for _, g := range r.Groups {
			got[0] = g.ErrorCode
			for _, topic := range g.Topics {
				got = append(got, topic.Partitions[0].ErrorCode)
			}
		}
		if !slices.Equal(got, want) || err != nil {
			t.Errorf("version %d: got %d, %v, want %d for the group and the partition", version, got, err, want)
		}
	}
}

func TestHintForAHangOfLibrdkafkaNeedsEvidence(t *testing.T) {
	for script, want := range map[string]bool{
		"librdkafka transactional owner reconnected":             true,
		"confluent-kafka-go transactional owner reconnected":     true,
		"apache-kafka-java transactional owner reconnected":      false,
		"librdkafka owner reconnected":                           false,
		"librdkafka transactional owner":                         false,
		"librdkafka transactional reconnected":                   false,
		"librdkafka transactional owner reconnected has-offsets": false,
	} {
		x, steps := &trial{}, strings.Fields(script)
		s := newCommandStage(t.Context(), Command{Topic: "t"}, x)
		i := &commandInstance{name: "a", stage: s, trial: x, positions: map[client.TopicPartition]readPosition{{Topic: "t"}: {}}}
		s.instances = []*commandInstance{i}
		send := func(q kmsg.Request) {
			q.SetVersion(3)
			i.handle(t.Context(), proxy.DecodeRequest(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1)), q.ResponseKind)
		}
		send(&kmsg.ApiVersionsRequest{ClientSoftwareName: steps[0]})
		for _, step := range steps[1:] {
			switch step {
			case "transactional":
				i.transactionTimeout.Store(1)
			case "owner":
				playHandovers(x, "a owns")
			case "reconnected":
				i.reconnected.Store(true)
			case "has-offsets":
				send(&kmsg.TxnOffsetCommitRequest{})
			}
		}
		got := s.suggestCause(finding{guarantee: makesProgress, record: &inputRecord{partition: client.TopicPartition{Topic: "t"}}})
		if strings.Contains(got, "metadata.recovery.strategy=none") != want {
			t.Errorf("%s: got the hint %q, want one: %t", script, got, want)
		}
	}
}

func TestHintsForAFindingNeedEvidence(t *testing.T) {
	x := &trial{}
	s := newCommandStage(t.Context(), Command{Topic: "t", AllowLatest: true}, x)
	s.instances = []*commandInstance{{name: "a", positions: map[client.TopicPartition]readPosition{{Topic: "t"}: {}}}}
	for _, offset := range []int64{0, 2, 4, 5, 6} {
		x.records.add(fmt.Sprint(offset), client.Message{Topic: "t"}, required)
		x.records.setPosition(fmt.Sprint(offset), client.Ack{Offset: offset})
	}
	x.countProcessed("a", "0", "2", "4", "5")
	x.sawDelivery("a", client.TopicPartition{Topic: "t"}, 0, 7)
	for committed, want := range map[int]string{1: "first gap", 3: "", 4: "", 5: "the offset after"} {
		playHandovers(x, fmt.Sprint("a owns, a commits ", committed))
		_, _, history := x.records.snapshot()
		f := x.findLag(history)
		_, advice, _ := strings.Cut(f.ending, ", and ")
		if got := advice + s.suggestCause(*f); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("lag at offset %d: got the hint %q, want %q", committed, got, want)
		}
	}
	playHandovers(x, "a owns, a commits 7")
	for _, guarantee := range []string{atLeastOnce, exactlyOnce, makesProgress, noRewind, noLateCommit} {
		if got := s.suggestCause(finding{guarantee: guarantee, record: x.records.byID["6"]}); got != "" {
			t.Errorf("%s: got the hint %q, want none", guarantee, got)
		}
	}
}

func TestRecordBeforeAllReadsIsLostAndDoesNotWait(t *testing.T) {
	for _, tt := range []struct {
		reads []int64
		want  string
	}{{nil, makesProgress}, {[]int64{0}, makesProgress}, {[]int64{12, 0}, makesProgress}, {[]int64{12}, atLeastOnce}} {
		x, r := &trial{}, &inputRecord{partition: client.TopicPartition{Topic: "t"}}
		newCommandStage(t.Context(), Command{Topic: "t"}, x)
		for _, offset := range tt.reads {
			x.timeline.sawRead("a", r.partition, offset)
		}
		if got := x.explainWaiting([]*inputRecord{r}, nil).guarantee; got != tt.want {
			t.Errorf("after reads at %v: got a violation of %q, want %q", tt.reads, got, tt.want)
		}
	}
}
