package client

import (
	"context"
	"net"
	"slices"
	"strconv"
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
	ctx, cancel := context.WithTimeout(f.cl.Context(), attemptTimeout)
	defer cancel()
	isFailed := func(address string) bool { return address == hostPort(failed.Host, failed.Port) }
	others := slices.DeleteFunc(liveAddresses(ctx, f.backend.adminClient.franz), isFailed)
	if len(others) == 0 {
		return
	}
	_ = f.cl.UpdateSeedBrokers(others...) // after an error, the old addresses stay
	restore := time.AfterFunc(silentSeedPause, func() { _ = f.cl.UpdateSeedBrokers(f.backend.seeds.all...) })
	context.AfterFunc(f.cl.Context(), func() { restore.Stop() })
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
