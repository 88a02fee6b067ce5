package cluster

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// A user is deleted while the node with a partition's only replica is cut off.
func TestCutOffNodeServesDeletedUserOnlyUntilItsLimit(t *testing.T) {
	long.Test(t)
	for limit, bounded := range map[string]bool{"0": false, "10000": true} {
		t.Run(limit, func(t *testing.T) {
			t.Parallel()
			c := startWithRightsAnd(t, []Option{Set("authorizer.max.staleness.ms", limit)},
				kadm.NewACLs().Topics("alone").Operations(kadm.OpRead).Allow("User:ann").AllowHosts("*"))
			cut := c.Node(c.admin.create(t, "alone", 1, nil)[0])
			other := c.Node(cut.ID%3 + 1)
			poll.Until(t, "ann is served", func() bool { return c.served(cut, "ann") == "kafka rest registry console" })

			c.Isolate(cut.ID)
			deletion := &kmsg.AlterUserSCRAMCredentialsRequest{
				Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "ann", Mechanism: int8(kadm.ScramSha256)}},
			}
			poll.Until(t, "ann is deleted", func() bool {
				_, _ = c.admin.raw.Broker(int(other.ID)).Request(c.ctx, deletion)
				return c.status(other, "ann", "/subjects") == http.StatusUnauthorized
			})
			if bounded {
				poll.Until(t, "the node is stale", func() bool {
					return c.status(cut, "ann", "/subjects") == http.StatusServiceUnavailable
				})
			}
			if got := c.served(cut, "ann"); bounded && got != "" || !bounded && !strings.HasPrefix(got, "kafka rest") {
				t.Errorf("got ann served by %q, want Kafka and REST without a limit, and nothing with one", got)
			}
			c.Heal()
			poll.Until(t, "the node has caught up", func() bool { return c.status(cut, "ann", "/subjects") == http.StatusUnauthorized })
		})
	}
}

// served lists the interfaces of a node that serve a user. Over Kafka and REST it reads the topic alone.
func (c *rightsCluster) served(n *Node, user string) string {
	var all []string
	cl, err := franz.NewClient(kgo.SeedBrokers(n.Kafka), kgo.DialTLSConfig(c.TLSConfig()), kgo.MaxVersions(kversion.V2_8_0()),
		kgo.SASL(scram.Auth{User: user, Pass: user}.AsSha256Mechanism()))
	if err != nil {
		c.Fatal(err)
	}
	defer cl.Close()
	fetch := kmsg.NewPtrFetchRequest()
	fetch.Topics = []kmsg.FetchRequestTopic{{Topic: "alone", Partitions: []kmsg.FetchRequestTopicPartition{
		kmsg.NewFetchRequestTopicPartition(),
	}}}
	if r, err := fetch.RequestWith(c.ctx, cl.SeedBrokers()[0]); err == nil && r.Topics[0].Partitions[0].ErrorCode == 0 {
		all = append(all, "kafka")
	}
	for _, route := range [][2]string{{"rest", "/events/alone"}, {"registry", "/subjects"}, {"console", "/console/api/topics"}} {
		if c.status(n, user, route[1]) == http.StatusOK {
			all = append(all, route[0])
		}
	}
	return strings.Join(all, " ")
}

// status returns the status of a user's GET request, or 0 without a response.
func (c *rightsCluster) status(n *Node, user, path string) int {
	ctx, cancel := context.WithTimeout(c.ctx, time.Minute)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, "GET", "https://"+n.HTTP+path, nil)
	if err != nil {
		c.Fatal(err)
	}
	q.SetBasicAuth(user, user)
	response, err := (&http.Transport{TLSClientConfig: c.TLSConfig(), DisableKeepAlives: true}).RoundTrip(q)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	return response.StatusCode
}
