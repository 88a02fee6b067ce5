package admin

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

// patientClock never lets a request time out.
type patientClock struct{ *clock.Virtual }

func (patientClock) AfterFunc(time.Duration, func()) clock.Timer { return noTimer{} }

type noTimer struct{}

func (noTimer) Stop() bool { return true }

// ledByNode2 says that node 2 leads everything.
type ledByNode2 struct{}

func (ledByNode2) Leadership(msg.TopicPartition) (msg.Leadership, bool) {
	return msg.Leadership{Leader: 2}, true
}

// slowPartition takes a while to fork.
type slowPartition struct {
	clock *clock.Virtual
	takes time.Duration
}

func (p slowPartition) Post(m msg.Message) error {
	q := m.(*msg.ForkPartition)
	q.Point, q.Last = &msg.ForkPoint{}, 1
	p.clock.Advance(p.takes)
	q.Answer(nil)
	return nil
}

// imageWithOrders has the topic orders with one partition, and further records.
func imageWithOrders(t *testing.T, more ...metadata.Record) *metadata.Image {
	return metadatatest.New(t).Nodes(2).Topic("orders", msg.TopicID{1}, 1, 2).Apply(more...).Image()
}

// The nodes delete logs for which no topic is created in time, so a topic must not be created with them later.
func TestForkThatTakesTooLongCreatesNoTopic(t *testing.T) {
	for _, c := range []struct {
		takes time.Duration
		want  int16
	}{{time.Second, 0}, {prepareLimit + 1, kerr.RequestTimedOut.Code}} {
		image, now := imageWithOrders(t), clock.NewVirtual(time.Unix(0, 0))
		controller := &scriptedController{attempts: []attempt{{}}}
		at := func(_ msg.NodeID, name string) msg.Target {
			if name == msg.ControllerName {
				return controller
			}
			return slowPartition{now, c.takes}
		}
		client := New(Options{At: at, Directory: ledByNode2{}, Image: func() *metadata.Image { return image }, Clock: patientClock{now}})
		if _, err := client.Fork(t.Context(), ForkTopic{Source: "orders", Name: "copy"}); msg.Code(err) != c.want {
			t.Errorf("a fork that takes %s: got %v, want code %d", c.takes, err, c.want)
		}
	}
}

func TestForkWaitsAMinuteForASlowReplica(t *testing.T) {
	for takes, want := range map[time.Duration]int16{50 * time.Second: 0, 70 * time.Second: kerr.RequestTimedOut.Code} {
		image, now := imageWithOrders(t), clock.NewVirtual(time.Unix(0, 0))
		controller := &scriptedController{attempts: []attempt{{}}}
		at := func(_ msg.NodeID, name string) msg.Target {
			if name == msg.ControllerName {
				return controller
			}
			return slowPartition{now, takes}
		}
		client := New(Options{At: at, Directory: ledByNode2{}, Image: func() *metadata.Image { return image }, Clock: now})
		if _, err := client.Fork(t.Context(), ForkTopic{Source: "orders", Name: "copy"}); msg.Code(err) != want {
			t.Errorf("a replica that takes %s: got %v, want code %d", takes, err, want)
		}
	}
}

// longLog is a partition whose survey pauses after each offset.
type longLog struct{ onStep func() }

func (l longLog) Post(m msg.Message) error {
	q := m.(*msg.SurveyPartition)
	l.onStep()
	if r := q.Survey.Resume; r != nil {
		q.Findings.End = r.Paused.Next
	}
	if q.Findings.End < q.Survey.To {
		q.Findings.Paused = &msg.PausedSurvey{Next: q.Findings.End + 1}
	}
	q.Answer(nil)
	return nil
}

func TestSurveyIsResumedUntilItIsCompleteOrItsClientLeaves(t *testing.T) {
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	log := longLog{func() {}}
	topic, _ := imageWithOrders(t).Topic("orders")
	source := &forkSource{ctx: ctx, topic: topic, client: New(Options{At: func(msg.NodeID, string) msg.Target { return log },
		Directory: ledByNode2{}, Clock: patientClock{clock.NewVirtual(time.Unix(0, 0))}})}
	if found, err := source.Survey([]msg.Survey{{To: 50}}); err != nil || found[0].End != 50 {
		t.Errorf("got %+v, %v; want the findings at offset 50", found, err)
	}
	log.onStep = leave
	if _, err := source.Survey([]msg.Survey{{To: 50}}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want %v", err, context.Canceled)
	}
}

func TestForkBeforeTheEndOfACopyNeedsAConfirmation(t *testing.T) {
	set := func(key, value string) metadata.Record {
		return metadata.ConfigSet{Resource: "topic", Name: "orders", Key: key, Value: value}
	}
	compacted, imported, unfinished := set("cleanup.policy", "compact"), set("import.source", "x"), set("accept.stored.batches", "true")
	begun, noted := metadata.PartitionBegun{Topic: msg.TopicID{1}, Beginning: msg.Beginning{Last: 3, End: 10}}, set("import.ends", "10")
	for _, c := range []struct {
		records  []metadata.Record
		end      int64
		rejected bool
		warning  string
	}{
		{[]metadata.Record{begun, compacted}, 9, true, "began as a copy, up to offset 10"},
		{[]metadata.Record{begun, compacted}, 10, false, ""},
		{[]metadata.Record{begun, compacted, set("import.ends", "0")}, 9, false, ""},
		{[]metadata.Record{begun}, 9, false, ""},
		{[]metadata.Record{compacted}, 9, false, ""},
		{[]metadata.Record{noted}, 9, true, "part of a transaction"},
		{[]metadata.Record{imported, noted}, 10, false, ""},
		{[]metadata.Record{imported}, 99, true, "whose end is unknown"},
		{[]metadata.Record{set("import.ends", "-1")}, 99, true, "whose end is unknown"},
		{[]metadata.Record{imported, compacted}, -1, false, ""},
		{[]metadata.Record{imported, noted, unfinished}, 99, true, "still copies"},
		{[]metadata.Record{imported, unfinished}, -1, true, "still copies"},
		{[]metadata.Record{set("import.source", "backup"), unfinished}, -1, false, ""},
	} {
		image := imageWithOrders(t, c.records...)
		topic, _ := image.Topic("orders")
		history := new(Client).historyOf(image, topic)
		if _, err := history.check(&ForkTopic{Ends: []int64{c.end}}); (err != nil) != c.rejected {
			t.Errorf("at %d after %+v: got %v, want a rejection: %t", c.end, c.records, err, c.rejected)
		}
		warnings, err := history.check(&ForkTopic{Ends: []int64{c.end}, AcceptLoss: true})
		if got := strings.Join(warnings, ""); err != nil || !strings.Contains(got, c.warning) || (got == "") != (c.warning == "") {
			t.Errorf("confirmed at %d after %+v: got %q, %v; want %q", c.end, c.records, got, err, c.warning)
		}
	}
}
