//go:build e2e

package links

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

// withACLErrors returns a cluster behind a front that responds to DescribeACLs with an error code, and without ACLs.
func (s site) withACLErrors(code func() int16) *site {
	s.kafka = startFront(s.t, s.kafka, func(q kmsg.Request) kmsg.Response {
		if q.Key() != kmsg.DescribeACLs.Int16() {
			return nil
		}
		return &kmsg.DescribeACLsResponse{ErrorCode: code()}
	}).address
	return &s
}

// The source denies its ACLs, so only those of the target can tell whether an ALLOW would open a copy.
func TestTopicWaitsWhileTheACLsOfNeitherClusterAreKnown(t *testing.T) {
	p := startPair(t, 1)
	east, west := visit(t, p.East), visit(t, p.West)
	var failure atomic.Int32
	source := east.withACLErrors(func() int16 { return kerr.ClusterAuthorizationFailed.Code })
	target := west.withACLErrors(func() int16 { return int16(failure.Load()) })
	i, err := importer.New(west.ctx(), importer.Options{Target: target.connect(), Timeout: time.Minute, ReplicationFactor: -1, ACLs: true,
		Selected: func(string) bool { return true }, Say: func(string) {},
		Source: func(_ context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
			return franz.NewClient(source.options(opts...)...)
		}})
	check(t, err)
	defer i.Close()
	east.create("early", 1)
	east.produce("early", "a")
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- i.Copy(ctx, false) }()
	defer func() { stop(); check(t, <-ended) }()
	west.awaitValues("early", "a")

	failure.Store(int32(kerr.RequestTimedOut.Code))
	east.create(orders, 1)
	east.produce(orders, "b")
	var problems string
	isCreated := func() bool {
		topics, err := west.admin.ListTopics(west.ctx())
		check(t, err)
		return topics.Has(orders)
	}
	poll.Until(t, "the import has found the topic", func() bool {
		i.RefreshSoon()
		problems = fmt.Sprint(i.Status().Problems)
		return strings.Contains(problems, "topic orders") || isCreated()
	})
	contains(t, problems, "topic orders: it is copied once its ACLs are known", kerr.RequestTimedOut.Message)
	check(t, equal("whether the topic is created", isCreated(), false))

	failure.Store(0)
	i.RefreshSoon()
	west.awaitValues(orders, "b")
}
