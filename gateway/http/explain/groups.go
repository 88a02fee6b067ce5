package explain

import (
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/rights"
)

// Groups lists the groups that a client may describe, sorted by name, and of their topics those that it may describe. With Describe
// on the cluster it also lists the other groups, with only what Kafka's ListGroups shows. silent is the number of coordinators that did
// not answer, whose groups are missing.
func Groups(c *admin.Client, authority *auth.Authority, client *auth.Client) (all []msg.ListedGroup, silent int) {
	topic, found := c.Image().Topic(msg.OffsetsTopic)
	if !found {
		return nil, 0 // no client has used a group yet
	}
	e, asked := newErrands(c), make([]*msg.ListGroups, len(topic.Partitions))
	for p := range topic.Partitions {
		if led, _ := c.Directory.Leadership(msg.TopicPartition{Topic: topic.ID, Partition: int32(p)}); led.Leader != msg.NoNode {
			asked[p] = &msg.ListGroups{Detailed: true}
			e.send(led.Leader, msg.GroupCoordinator(int32(p)), asked[p])
		}
	}
	errs := e.wait(askTimeout)
	for _, q := range asked {
		if err, answered := errs[q]; q == nil || !answered || err != nil {
			silent++
			continue
		}
		for _, g := range q.Groups {
			switch count := len(g.Topics); {
			case rights.GroupDetails.Shows(authority, client, g.ID):
				g.Topics = slices.DeleteFunc(g.Topics, func(t string) bool { return !rights.ListedTopic.Shows(authority, client, t) })
				if len(g.Topics) < count {
					g.Lag = -1 // it is the sum over all topics
				}
			case rights.ShowsGroup(authority, client, g.ID):
				g.Members, g.Topics, g.Lag = -1, nil, -1
			default:
				continue
			}
			all = append(all, g)
		}
	}
	slices.SortFunc(all, func(a, b msg.ListedGroup) int { return strings.Compare(a.ID, b.ID) })
	return all, silent
}
