package client

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// seedFallback has the hooks with which a franz-go client finds the cluster if its bootstrap address fails before it has learned of any
// node. A publisher or consumer may first connect long after Connect, while only the backend's admin client knows the other nodes.
type seedFallback struct {
	backend *kafkaBackend
	cl      *kgo.Client
}

// OnNewClient implements kgo.HookNewClient.
func (f *seedFallback) OnNewClient(cl *kgo.Client) { f.cl = cl }

// OnBrokerConnect implements kgo.HookBrokerConnect. It holds the failed request up, so that its retry has the new addresses.
func (f *seedFallback) OnBrokerConnect(failed kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil || f.cl.Context().Err() != nil || len(f.cl.DiscoveredBrokers()) > 0 {
		return
	}
	others := otherAddresses(f.cl.Context(), f.backend.adminClient.franz, failed)
	if len(others) == 0 {
		return
	}
	_ = f.cl.UpdateSeedBrokers(others...) // after an error, the old addresses stay
	restore := time.AfterFunc(silentSeedPause, func() { _ = f.cl.UpdateSeedBrokers(f.backend.seeds.all...) })
	context.AfterFunc(f.cl.Context(), func() { restore.Stop() })
}

// seedReplacement has the hooks with which a connected client stops using a bootstrap address that has become silent. franz-go sends every
// few requests to such an address even if the cluster no longer lists its node, and each of them would time out.
type seedReplacement struct {
	bootstrap []string
	cl        *kgo.Client
	replaced  atomic.Bool
}

// OnNewClient implements kgo.HookNewClient. It ignores later clients that were made from the options of the first.
func (r *seedReplacement) OnNewClient(cl *kgo.Client) {
	if r.cl != nil {
		return
	}
	r.cl = cl
	r.bootstrap, _ = cl.OptValue(kgo.SeedBrokers).([]string)
}

// OnBrokerConnect implements kgo.HookBrokerConnect. The live nodes replace the bootstrap addresses until none of them responds.
func (r *seedReplacement) OnBrokerConnect(failed kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	isSeed := failed.NodeID < 0
	isSilent := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
	if err == nil || !isSeed || !isSilent && !r.replaced.Load() {
		return
	}
	others := otherAddresses(r.cl.Context(), r.cl, failed)
	wasReplaced := r.replaced.Swap(len(others) > 0)
	if len(others) > 0 {
		_ = r.cl.UpdateSeedBrokers(others...) // After an error, the old addresses stay.
	} else if wasReplaced {
		_ = r.cl.UpdateSeedBrokers(r.bootstrap...) // They were parsed before.
	}
}

// otherAddresses returns the addresses of the live nodes, except for one that has failed.
func otherAddresses(ctx context.Context, cl *kgo.Client, failed kgo.BrokerMetadata) []string {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	return slices.DeleteFunc(liveAddresses(ctx, cl), func(address string) bool { return address == hostPort(failed.Host, failed.Port) })
}

// liveAddresses asks all nodes that cl knows, and returns the addresses in the first response. It does not cancel the other requests,
// because franz-go would close their connections, which other calls share.
func liveAddresses(ctx context.Context, cl *kgo.Client) []string {
	nodes := cl.DiscoveredBrokers()
	responses := make(chan []string, len(nodes))
	for _, node := range nodes {
		go func() { responses <- requestAddresses(cl.Context(), node) }()
	}
	for range nodes {
		select {
		case addresses := <-responses:
			if len(addresses) > 0 {
				return addresses
			}
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

// requestAddresses returns nil if the node does not respond.
func requestAddresses(ctx context.Context, node *kgo.Broker) (addresses []string) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{} // none, whereas nil means all
	response, err := request.RequestWith(ctx, node)
	if err != nil {
		return nil
	}
	for _, b := range response.Brokers {
		addresses = append(addresses, hostPort(b.Host, b.Port))
	}
	return addresses
}

func hostPort(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }
