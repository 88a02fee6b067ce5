package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// seedGrace is how much later than the first bootstrap address another one may respond without counting as silent.
	seedGrace = 250 * time.Millisecond
	// rejectedGrace is how long the other addresses have to accept credentials that one has rejected: its node may not know a new user yet.
	rejectedGrace = 2 * time.Second
	// silentSeedPause is how long silent addresses are avoided.
	silentSeedPause = time.Minute
)

// seeds are the bootstrap addresses. A frozen or unplugged node neither responds nor refuses, and franz-go waits ten seconds for each
// such address before it tries the next, so those that were silent while connecting are avoided for a while.
type seeds struct {
	all []string
	// responsive are those to use before the time until. Both are set only while connecting.
	responsive []string
	until      time.Time
}

// current returns the addresses for a new client, which must then be passed to restoreLater.
func (s *seeds) current() []string {
	if time.Now().Before(s.until) {
		return s.responsive
	}
	return s.all
}

// restoreLater gives a client that has begun without some addresses all of them again after a pause.
func (s *seeds) restoreLater(cl *kgo.Client) {
	named, _ := cl.OptValue(kgo.SeedBrokers).([]string)
	isOwn := !slices.ContainsFunc(named, func(address string) bool { return !slices.Contains(s.all, address) })
	if isOwn && len(cl.SeedBrokers()) < len(s.all) {
		restore := time.AfterFunc(silentSeedPause, func() { _ = cl.UpdateSeedBrokers(s.all...) }) // they were parsed before
		context.AfterFunc(cl.Context(), func() { restore.Stop() })
	}
}

// reach tries all addresses at once, and succeeds if one responds. Otherwise it returns the error that says most about the cause.
func (s *seeds) reach(ctx context.Context, cl *kgo.Client, isRejection func(error) bool) error {
	named, _ := cl.OptValue(kgo.SeedBrokers).([]string)
	if len(s.all) == 1 || !slices.Equal(named, s.all) { // options of ConnectKafka may name others
		return cl.Ping(ctx)
	}
	results := probe(ctx, cl.SeedBrokers())
	if !slices.ContainsFunc(results, func(r probeResult) bool { return r.err == nil }) {
		for _, telling := range []func(error) bool{isRejection, closedByPeer} {
			if i := slices.IndexFunc(results, func(r probeResult) bool { return telling(r.err) }); i >= 0 {
				return results[i].err
			}
		}
		return results[len(results)-1].err
	}
	for i, r := range results {
		if !r.silent {
			s.responsive = append(s.responsive, s.all[i])
		}
	}
	if len(s.responsive) < len(s.all) {
		s.until = time.Now().Add(silentSeedPause)
		if err := cl.UpdateSeedBrokers(s.responsive...); err != nil {
			return err
		}
		s.restoreLater(cl)
	}
	return cl.Ping(ctx)
}

type probeResult struct {
	err    error
	silent bool
}

// probe sends a request to each broker. It returns seedGrace after the first success at the latest, and rejectedGrace after the first
// rejection of the credentials. Other failures shorten nobody's time, because another node may still accept the client.
func probe[B kmsg.Requestor](ctx context.Context, brokers []B) []probeResult {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, done := make([]probeResult, len(brokers)), make(chan int)
	for i, broker := range brokers {
		go func() {
			request := kmsg.NewPtrMetadataRequest()
			request.Topics = []kmsg.MetadataRequestTopic{} // none, whereas nil means all
			_, err := broker.Request(ctx, request)
			results[i] = probeResult{err, err != nil && ctx.Err() != nil}
			done <- i
		}()
	}
	for range brokers {
		switch err := results[<-done].err; {
		case err == nil:
			defer time.AfterFunc(seedGrace, cancel).Stop()
		case errors.Is(err, kerr.SaslAuthenticationFailed):
			defer time.AfterFunc(rejectedGrace, cancel).Stop()
		}
	}
	return results
}
