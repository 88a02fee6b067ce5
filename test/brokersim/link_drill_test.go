package brokersim

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/mirror/reversal"
	"github.com/troupe/troupe/test/long"
)

// The link copies while each failover opens the topic, so the copy may end after the failover's offsets without a record of its own.
func TestDrillsUnderLoadCostTheSourceNoRecord(t *testing.T) {
	long.Test(t)
	synctest.Test(t, func(t *testing.T) {
		east, west := newPair(t, 1)
		s := &switchovers{active: east, clients: map[*site]*kgo.Client{}, acknowledged: map[string]int64{}}
		if err := east.During(func() error { return s.drillUnderLoad(t.Context()) }); err != nil {
			t.Fatal(errors.Join(err, west.Broken()))
		}
		east.Check()
		west.Check()
	})
}

func (s *switchovers) drillUnderLoad(ctx context.Context) (err error) {
	for _, c := range []*site{s.active, s.active.other} {
		if s.clients[c], err = c.connect(c.guests.machine, kgo.ProducerLinger(0)); err != nil {
			return err
		}
		defer s.clients[c].Close()
	}
	if err := persist(func() error { return s.link(ctx) }); err != nil {
		return err
	}
	producing, stop := context.WithCancel(ctx)
	var producer sync.WaitGroup
	var rejected error
	producer.Go(func() {
		for rejected == nil && clock.Sleep(producing, clock.System(), 5*time.Millisecond) {
			_, rejected = s.produce(ctx, s.active)
		}
	})
	err = s.drill(ctx)
	stop()
	producer.Wait()
	if err = errors.Join(err, rejected); err != nil {
		return err
	}
	return s.checkRecords(ctx)
}

// drill cancels a switchover that has closed the source, and undoes some failovers.
func (s *switchovers) drill(ctx context.Context) error {
	r := s.reversal()
	const demoted = 3
	if err := persist(func() error { return s.interrupt(ctx, r, demoted, commandKilled) }); err != nil {
		return err
	}
	time.Sleep(time.Second)
	if _, err := r.Cancel(ctx); err != nil {
		return err
	}
	for range 3 {
		if _, err := s.checkOpen(ctx); err != nil {
			return err
		}
		time.Sleep(time.Second)
		if err := failOverAndResume(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

func failOverAndResume(ctx context.Context, r reversal.Reversal) error {
	if _, err := r.Failover(ctx, nil); err != nil {
		return err
	}
	if outcome, err := r.Resume(ctx, nil, false); err != nil || len(outcome.Forks)+len(outcome.Warnings) > 0 {
		return fmt.Errorf("undoing a failover: got %+v, %v, want no fork, warning or error", outcome, err)
	}
	return nil
}
