package brokersim

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// withLink runs steps while west follows the topic orders of east. The clients produce to the partitions that the records name.
func withLink(t *testing.T, steps func(ctx context.Context, s *switchovers) error, opts ...Option) {
	synctest.Test(t, func(t *testing.T) {
		east, west := newPair(t, 1, opts...)
		s := &switchovers{active: east, clients: map[*site]*kgo.Client{}}
		err := east.During(func() (err error) {
			for _, c := range []*site{east, west} {
				s.clients[c], err = c.connect(c.guests.machine, kgo.DisableIdempotentWrite(),
					kgo.RecordPartitioner(kgo.ManualPartitioner()))
				if err != nil {
					return err
				}
				defer s.clients[c].Close()
			}
			if err := persist(func() error { return s.link(t.Context()) }); err != nil {
				return err
			}
			return steps(t.Context(), s)
		})
		if err != nil {
			t.Fatal(errors.Join(err, west.Broken()))
		}
	})
}

// awaitPartitions waits until the link knows the lag of a number of partitions.
func (s *switchovers) awaitPartitions(ctx context.Context, want int) error {
	return persist(func() error {
		status, err := s.reversal().Target.Link(ctx, "dr")
		if err != nil {
			return err
		}
		got := 0
		for _, t := range status.Topics {
			if t.LagSeconds != nil {
				got += t.Partitions
			}
		}
		if got != want {
			return fmt.Errorf("got %d partitions that follow, want %d", got, want)
		}
		return nil
	})
}

// A fetch at the end of an idle partition waits for records, and a connection serves one fetch at a time.
func TestDrillIsUndoneThatWroteToManyPartitionsWhoseOriginalsAreIdle(t *testing.T) {
	const partitions = 40
	withLink(t, func(ctx context.Context, s *switchovers) error {
		r := s.reversal()
		_, err := kadm.NewClient(s.clients[s.active]).UpdatePartitions(ctx, partitions, "orders")
		if err := errors.Join(err, s.awaitPartitions(ctx, partitions)); err != nil {
			return err
		}
		var records []*kgo.Record
		for p := range int32(partitions) {
			records = append(records, &kgo.Record{Topic: "orders", Partition: p})
		}
		_, err = r.Failover(ctx, nil)
		if err := errors.Join(err, s.clients[s.active.other].ProduceSync(ctx, records...).FirstErr()); err != nil {
			return err
		}
		began := time.Now()
		outcome, err := r.Target.ChangeLink(ctx, "dr", linkapi.Resume, linkapi.Change{Confirmed: true})
		took := time.Since(began)
		if err != nil || len(outcome.Forks) != 1 || len(outcome.Warnings) > 0 || took >= 5*time.Second {
			return fmt.Errorf("undoing the failover: got %+v, %v after %v, want a fork and no warning within 5s", outcome, err, took)
		}
		return nil
	})
}

// The time between two refreshes grows with the topics, and may exceed the default pause.
func TestSwitchoverDoesNotPauseProducersUntilTheNextRefreshFindsANewPartition(t *testing.T) {
	withLink(t, func(ctx context.Context, s *switchovers) error {
		if err := s.awaitPartitions(ctx, 1); err != nil {
			return err
		}
		time.Sleep(time.Second) // A new copy causes a few early refreshes.
		_, err := kadm.NewClient(s.clients[s.active]).UpdatePartitions(ctx, 2, "orders")
		if err != nil {
			return err
		}
		result, err := s.reversal().Switchover(ctx)
		if err != nil || result.PausedSeconds > 2 {
			return fmt.Errorf("switching over: got a pause of %.1fs, %v, want at most 2s", result.PausedSeconds, err)
		}
		return nil
	})
}
