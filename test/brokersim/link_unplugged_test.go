package brokersim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/gateway/mirror/importer"
)

func TestLinkKeepsCopyingOffsetsWhileANodeAtItsBootstrapAddressIsUnplugged(t *testing.T) {
	withLink(t, func(ctx context.Context, s *switchovers) error {
		if err := s.awaitPartitions(ctx, 1); err != nil {
			return err
		}
		east := s.active
		if _, err := s.copyOffset(ctx, s.clients[east], "before"); err != nil {
			return err
		}
		east.unplugged.Store(east.guests.kafkaAddresses[0], true)
		east.onSimulation(func() { east.PowerLoss(1) })
		time.Sleep(time.Minute) // The first requests to the node have to time out.
		source, err := east.connect(east.guests.machine, kgo.SeedBrokers(east.guests.kafkaAddresses[1:]...))
		if err != nil {
			return err
		}
		defer source.Close()
		for n := range 5 {
			took, err := s.copyOffset(ctx, source, fmt.Sprint("group-", n))
			if err != nil || took > 8*time.Second {
				return fmt.Errorf("copying offset %d: got %v after %v, want success within 8s", n, err, took)
			}
		}
		return nil
	})
}

// copyOffset commits an offset of a new group in the source, and returns how long the link takes to copy it.
func (s *switchovers) copyOffset(ctx context.Context, source *kgo.Client, group string) (time.Duration, error) {
	offsets := kadm.Offsets{"orders": {0: {Topic: "orders", LeaderEpoch: -1}}}
	if err := persist(func() error { return kadm.NewClient(source).CommitAllOffsets(ctx, group, offsets) }); err != nil {
		return 0, err
	}
	began := time.Now()
	err := persist(func() error {
		got, err := kadm.NewClient(s.clients[s.active.other]).FetchOffsets(ctx, group)
		if len(got) == 0 {
			return fmt.Errorf("got no offset of group %s and %v, want one", group, err)
		}
		return nil
	})
	return time.Since(began), err
}

func TestClientReturnsToItsSilentBootstrapAddressOnceNoKnownNodeResponds(t *testing.T) {
	withLink(t, func(ctx context.Context, s *switchovers) error {
		const bootstrap = "alias:9092"
		var silent atomic.Bool
		var toNodes *Machine
		s.active.onSimulation(func() { toNodes = s.active.Machine() })
		dial := func(ctx context.Context, network, host string) (net.Conn, error) {
			if host != bootstrap {
				return toNodes.Dial(ctx, network, host)
			}
			if silent.Load() {
				return nil, context.DeadlineExceeded
			}
			return s.active.guests.machine.Dial(ctx, network, s.active.guests.kafkaAddresses[0])
		}
		cl, err := clientinternal.ConnectKafka(ctx, "kafka://"+bootstrap, []client.Option{client.WithDialer(dial)})
		if err != nil {
			return err
		}
		defer cl.Close()
		silent.Store(true)
		if err := cl.UpdateSeedBrokers(bootstrap); err != nil { // This closes the connection.
			return err
		}
		err = requestFromSeed(ctx, cl)
		if got, want := len(cl.SeedBrokers()), len(s.active.guests.kafkaAddresses); got != want {
			return fmt.Errorf("got %d bootstrap addresses after %v, want the %d nodes", got, err, want)
		}
		silent.Store(false)
		toNodes.Kill()
		return persist(func() error { return requestFromSeed(ctx, cl) })
	})
}

func TestResponseOfAReplacedBootstrapAddressIsNotConfirmedByItsSuccessor(t *testing.T) {
	withLink(t, func(ctx context.Context, s *switchovers) error {
		east := s.active
		var source *kgo.Client
		i, err := importer.New(ctx, importer.Options{Target: s.clients[east.other], Timeout: time.Minute,
			Selected: func(string) bool { return false }, Say: func(string) {},
			Source: func(_ context.Context, opts ...kgo.Opt) (_ *kgo.Client, err error) {
				source, err = east.connect(east.guests.machine, opts...)
				return source, err
			}})
		if err != nil {
			return err
		}
		defer i.Close()
		others := slices.Repeat(east.guests.kafkaAddresses[1:2], len(east.guests.kafkaAddresses))
		if err := errors.Join(requestFromSeed(ctx, source), source.UpdateSeedBrokers(others...)); err != nil {
			return err
		}
		_, _, first := i.Plan(ctx)
		_, _, second := i.Plan(ctx)
		if first == nil || second != nil {
			return fmt.Errorf("got the errors %v and %v, want one only for the first plan", first, second)
		}
		return nil
	})
}

func requestFromSeed(ctx context.Context, cl *kgo.Client) error {
	_, err := cl.SeedBrokers()[0].Request(ctx, kmsg.NewPtrMetadataRequest())
	return err
}
