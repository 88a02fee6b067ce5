package partitions

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/invariants"
	"github.com/troupe/troupe/wal/record"
)

// The group has no ticks, so its followers would not notice by themselves that the leader is gone.
func TestFailedAssertionOfLeaderMovesLeadership(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.up(1, 2, 3)
		c.fill(0, 5)
		c.awaitQuiet()
		old := c.leader()
		h := c.nodes[old]
		opens := h.logs.opens.Load()
		p, _ := h.host.Partition(clusterPartition)
		fail := func(error) { invariants.Check(false, "the test holds") }
		if err := p.Post(&msg.DescribePartition{Completion: msg.Completion{Done: fail}}); err != nil {
			t.Fatal(err)
		}
		c.eventually("the standby", func() bool {
			return errors.Is(c.state(old).Err, kerr.KafkaStorageError) &&
				errors.Is(appendTo(p, replicatest.Batch(-1, 0, 0, 1, 1)).Err, kerr.KafkaStorageError)
		})
		c.fill(5, 5)
		if got, want := len(c.records(c.leader())), 10; got != want {
			t.Errorf("the new leader has %d batches, want %d", got, want)
		}
		if got := h.sys.Stats(); got.FailedAssertions != 1 || got.Restarts != 0 || h.logs.opens.Load() != opens {
			t.Errorf("got %+v and %d openings of the log, want one failed assertion, no restart and no opening",
				got, h.logs.opens.Load()-opens)
		}
		c.down(old)
		c.up(old)
		c.awaitSame(old)
	})
}

// losingLog has a bug: it reports success for records that it drops.
type losingLog struct{ *faultyLog }

func (l losingLog) Append(first uint64, frames []wal.Frame) error {
	if frames[0].Kind() == wal.KindRecords {
		return nil
	}
	return l.faultyLog.Append(first, frames)
}

type losingStore struct{ *faultyStore }

func (s losingStore) Open(name string) (Log, error) {
	l, err := s.faultyStore.Open(name)
	return losingLog{l.(*faultyLog)}, err
}

func TestFailedAssertionLogsStateAndAcknowledgesNothing(t *testing.T) {
	var logged bytes.Buffer
	steps, store := actors.NewDeterministic(1), &faultyStore{log: replicatest.NewLog()}
	sys := actors.NewSystem(actors.Options{Node: 1, Dispatcher: steps, Log: zerolog.New(&logged).Level(zerolog.ErrorLevel)})
	host := NewHostWithStore(HostOptions{System: sys, Node: 1}, losingStore{store})
	if err := host.Start(replica.Spec{ID: replicatest.Partition, Topic: "t", Self: 1, Voters: []replica.Voter{{Node: 1, RaftID: 1}},
		TopicConfig: replicatest.TopicConfig()}); err != nil {
		t.Fatal(err)
	}
	steps.Run()
	p, _ := host.Partition(replicatest.Partition)
	before, answered := p.View(), make(answers, 4)
	for _, when := range []string{"in flight", "afterwards"} {
		b := record.Build([]record.Record{{Value: []byte("confidential")}}, sys.Clock().Now())
		if err := p.Post(&msg.Append{Batches: []record.Batch{b}, Acks: -1, LeaderEpoch: -1, Sink: answered}); err != nil {
			t.Fatal(err)
		}
		if steps.Run(); len(answered) != 1 {
			t.Fatalf("an append %s: got %d answers, want 1", when, len(answered))
		}
		if a := <-answered; !errors.Is(a.Err, kerr.KafkaStorageError) {
			t.Errorf("an append %s: got %v, want %v", when, a.Err, kerr.KafkaStorageError)
		}
	}
	_, _ = before.Producers() // blocks if the failure has left the actor's lock held
	line := logged.String()
	t.Log(line)
	if strings.Count(line, "\n") != 1 || !strings.Contains(line, `"state":{"topic":"t"`) || !strings.Contains(line, `"commit_index"`) ||
		strings.Contains(line, "confidential") {
		t.Errorf("got the log %s, want one line with the state and without the record", line)
	}
	closed := false
	host.Close(func() { closed = true })
	if steps.Run(); !closed || store.opens != 1 || len(store.log.States) != 0 {
		t.Errorf("got closed %v, %d openings, %d saved states; want true, 1, 0", closed, store.opens, len(store.log.States))
	}
}
