package kafkaclient

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
)

// coverage finds the coordinators that no broker's response to a list request includes. See model.CoverageTag.
type coverage struct {
	// topic stores the coordinators' state, and listed names what they list.
	topic, listed string
	responded     map[int32]bool
	// covered tells for each coordinator whether a response includes it. tagged counts the responses that have the tag.
	covered map[int]bool
	tagged  int
}

func newCoverage(topic, listed string) *coverage {
	return &coverage{topic: topic, listed: listed, responded: map[int32]bool{}, covered: map[int]bool{}}
}

func (c *coverage) add(broker int32, response *kmsg.Tags) {
	c.responded[broker] = true
	response.Each(func(tag uint32, covered []byte) {
		if tag == model.CoverageTag {
			c.tagged++
			for p, is := range covered {
				c.covered[p] = c.covered[p] || is == 1
			}
		}
	})
}

// check returns COORDINATOR_NOT_AVAILABLE if the responses omit a coordinator.
func (c *coverage) check(ctx context.Context, client *kgo.Client) error {
	if c.tagged < len(c.responded) {
		return c.checkLeaders(ctx, client)
	}
	for p := range len(c.covered) {
		if !c.covered[p] {
			return c.errUnlisted(p)
		}
	}
	return nil
}

// checkLeaders is for brokers that don't know the tag. It finds coordinators that are offline, if the user may describe their topic.
func (c *coverage) checkLeaders(ctx context.Context, client *kgo.Client) error {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr(c.topic)}}
	r, err := q.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if !c.responded[p.Leader] {
				return c.errUnlisted(int(p.Partition))
			}
		}
	}
	return nil
}

func (c *coverage) errUnlisted(partition int) error {
	return SayWhy(kerr.CoordinatorNotAvailable,
		fmt.Sprintf("no broker lists the %s of %s:%d; try again when that partition has a leader", c.listed, c.topic, partition))
}
