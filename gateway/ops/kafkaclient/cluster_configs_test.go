package kafkaclient

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// slowNode takes a time for each resource that it describes.
type slowNode struct {
	each     time.Duration
	requests int
}

func (n *slowNode) Request(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	n.requests++
	r := kmsg.NewPtrDescribeConfigsResponse()
	for _, resource := range q.(*kmsg.DescribeConfigsRequest).Resources {
		select {
		case <-time.After(n.each):
			r.Resources = append(r.Resources, kmsg.DescribeConfigsResponseResource{ResourceName: resource.ResourceName})
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return r, nil
}

func TestTimeoutBoundsEachResponseWithConfigs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var topics []string
		for i := range 2000 {
			topics = append(topics, strconv.Itoa(i))
		}
		slow, frozen := &slowNode{each: 75 * time.Millisecond}, &slowNode{each: time.Hour}
		for node, want := range map[*slowNode]error{slow: nil, frozen: context.DeadlineExceeded} {
			all := Cluster{Timeout: 15 * time.Second}.TopicConfigs(t.Context(), node, topics)
			for _, topic := range topics {
				if got, described := all[topic]; !described || !errors.Is(got.Err, want) {
					t.Fatalf("topic %s: got an entry (%t) with %v, want one with %v", topic, described, got.Err, want)
				}
			}
		}
		if frozen.requests != 1 {
			t.Errorf("got %d requests to a frozen node, want 1", frozen.requests)
		}
	})
}
