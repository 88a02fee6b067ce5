package importer

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// identity notices another cluster at an address of the source, such as one that was set up again after a disaster. Following it would
// revoke the ACLs and users of the only cluster that still has them. So whatever is read from the source counts only after confirm.
//
// A connection never changes its cluster, so only nodes with a new one are checked. Lanes need no check: they fetch by topic id, or
// compare the logs after each failure.
type identity struct {
	// connected has the ids of the nodes with a connection that is not checked yet, and heard those of them that have responded since the
	// importer began. The client has tried all bootstrap addresses before that, dropped the slow ones, and given their ids to others.
	// It also does so when one becomes silent. So heard holds the address that has responded, and addresses the latest one of each id.
	connected, heard, addresses sync.Map
	checking                    kafkaclient.Mutex
	// mismatch is set for good once another cluster has responded.
	mismatch atomic.Pointer[error]
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (d *identity) OnBrokerConnect(node kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil {
		d.connected.Store(node.NodeID, true)
		d.addresses.Store(node.NodeID, addressOf(node))
	}
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (d *identity) OnBrokerRead(node kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	handshake := slices.Contains([]kmsg.Key{kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate}, kmsg.Key(key))
	if _, unchecked := d.connected.Load(node.NodeID); unchecked && err == nil && !handshake {
		d.heard.LoadOrStore(node.NodeID, addressOf(node))
	}
}

func addressOf(node kgo.BrokerMetadata) string {
	return net.JoinHostPort(node.Host, fmt.Sprint(node.Port))
}

func otherCluster(got, want string) error {
	return fmt.Errorf("the source's address leads to cluster %s, want %s; nothing is copied from it", got, want)
}

// confirm returns nil if all responses so far have come from the source.
func (i *Importer) confirm(ctx context.Context) (failed error) {
	d := &i.identity
	d.checking.Lock()
	defer d.checking.Unlock()
	d.heard.Range(func(node, address any) bool {
		d.connected.Delete(node)
		d.heard.Delete(node)
		q := kmsg.NewPtrMetadataRequest()
		q.Topics = []kmsg.MetadataRequestTopic{}
		r, err := q.RequestWith(ctx, i.sourceClient.Broker(int(node.(int32))))
		checked, _ := d.addresses.Load(node)
		switch {
		case err != nil:
			failed = fmt.Errorf("checking the id of the source: %w", err)
		case r.ClusterID != nil && *r.ClusterID != i.sourceCluster:
			d.mismatch.Store(new(otherCluster(*r.ClusterID, i.sourceCluster)))
		case checked != address:
			failed = fmt.Errorf("checking the id of the source: %s has replaced the address %s; try again", checked, address)
		}
		return true
	})
	if err := d.mismatch.Load(); err != nil {
		return *err
	}
	return failed
}
