package txn

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/statelog"
)

const heldRegistrations = 100

// holdRegistrations begins a wide transaction, and registers more partitions, one by one, while an append is in flight.
func holdRegistrations(t *testing.T) (*coreTest, msg.Producer) {
	s := newCoreTest(t)
	s.createTopic("wide", wideTransaction+heldRegistrations)
	s.observe()
	p := msg.Producer{TransactionalID: "x", ID: noID, Epoch: noEpoch}
	s.ask("init", &msg.InitTransactions{Producer: p, Timeout: time.Second})
	s.run()
	p.ID, p.Epoch = s.core.transactions["x"].identity()
	for i := range wideTransaction + heldRegistrations {
		at := s.partition(fmt.Sprint("wide-", i))
		s.ask("add", &msg.AddToTransaction{Producer: p, Version: 2, Partitions: []msg.TransactionPartitionID{at}})
		want := 0
		if i < wideTransaction {
			want = 1
		}
		if out := s.core.TakeEffects(); len(out.Records) != want || len(out.Answers) != want {
			t.Fatalf("partition %d: got %d records and %d answers, want %d of each", i, len(out.Records), len(out.Answers), want)
		}
	}
	s.out.Reset()
	s.log = nil
	return s, p
}

func TestRegistrationsThatWaitShareOneRecord(t *testing.T) {
	s, _ := holdRegistrations(t)
	s.run()
	if records, answers := len(s.log), strings.Count(s.out.String(), "add: ok"); records != 1 || answers != heldRegistrations {
		t.Errorf("got %d records and %d answers, want 1 and %d", records, answers, heldRegistrations)
	}
	s.load()
	if got, want := len(s.core.transactions["x"].partitions), wideTransaction+heldRegistrations; got != want {
		t.Errorf("got %d partitions after loading, want %d", got, want)
	}
}

func TestHeldRegistrationsGetMarkersHoweverTheTransactionEnds(t *testing.T) {
	for name, end := range map[string]func(*coreTest, msg.Producer){
		"commit": func(s *coreTest, p msg.Producer) {
			s.ask("end", &msg.EndTransaction{Producer: p, Version: 2, Commit: true})
		},
		"operator": func(s *coreTest, _ msg.Producer) { s.ask("kill", &msg.AbortTransaction{TransactionalID: "x"}) },
		"timeout":  func(s *coreTest, _ msg.Producer) { s.core.Tick(s.now.Add(time.Minute)) },
		"new producer": func(s *coreTest, p msg.Producer) {
			p.ID, p.Epoch = noID, noEpoch
			s.ask("init", &msg.InitTransactions{Producer: p, Timeout: time.Second})
		},
	} {
		s, p := holdRegistrations(t)
		end(s, p)
		if got, want := len(s.core.transactions["x"].markers), wideTransaction+heldRegistrations; got != want {
			t.Errorf("%s: got %d markers, want %d", name, got, want)
		}
	}
}

func TestHeldRegistrationsAreAnsweredWhenTheCoordinatorStops(t *testing.T) {
	s, _ := holdRegistrations(t)
	s.core.Stop(kerr.NotCoordinator)
	s.run()
	if got := strings.Count(s.out.String(), "add: NOT_COORDINATOR"); got != heldRegistrations || len(s.log) > 0 {
		t.Errorf("got %d errors and %d records, want %d and none", got, len(s.log), heldRegistrations)
	}
}

func TestOnlyTheHeldRegistrationsThatExceedTheRecordFail(t *testing.T) {
	const room, partitionBytes = 10, 4
	s, _ := holdRegistrations(t)
	s.core.settings.maxRecord = statelog.SizeOf(recordOf("x", &s.core.transactions["x"].state)) + room*partitionBytes
	s.run()
	added, failed := strings.Count(s.out.String(), "add: ok"), strings.Count(s.out.String(), "add: INVALID_REQUEST")
	if added != room || failed != heldRegistrations-room {
		t.Errorf("got %d added and %d failed, want %d and %d", added, failed, room, heldRegistrations-room)
	}
}
