//go:build e2e

package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

// Both releases load and save each other's states, also after a node is rolled back. The last round saves changes to them.
func TestQueueKeepsItsStateThroughARollingUpgrade(t *testing.T) {
	earlier, current := earlierRelease(t), program.Troupe(t)
	t.Parallel()
	nodes := startCluster(t, earlier)
	bootstrap := []string{nodes[0].Bootstrap, nodes[1].Bootstrap, nodes[2].Bootstrap}
	c, err := client.Connect(t.Context(), "kafka://"+strings.Join(bootstrap, ","), client.WithTimeout(maxWait))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	poll.Until(t, "the group has its configs", func() bool {
		return c.Admin().SetGroupConfigs(t.Context(), "g", map[string]string{"share.auto.offset.reset": "earliest", "share.ordering": "key",
			"share.delivery.count.limit": "10"}) == nil
	})
	poll.Until(t, "the topic is created", func() bool {
		return c.Admin().CreateTopic(t.Context(), "jobs", client.TopicConfig{Partitions: 3, Replicas: 3}) == nil
	})
	q := &upgradedQueue{t: t, publisher: c.Publisher(), open: map[string]int{}, closed: map[string]bool{}}
	q.round(nodes[0])
	for _, step := range []struct {
		node   int
		binary string
	}{{0, current}, {1, current}, {0, earlier}, {2, current}, {0, current}, {1, current}} {
		awaitReplicas(t, bootstrap, len(nodes))
		n := nodes[step.node]
		report(t, n.Stop())
		process.Binary(step.binary)(n)
		n.Restart()
		q.round(n)
	}
}

// upgradedQueue has jobs whose keys begin with what happens to them.
type upgradedQueue struct {
	t         *testing.T
	publisher client.Publisher
	published int
	// open has the jobs that must be delivered, with their confirmed releases. closed has those that must not.
	open   map[string]int
	closed map[string]bool
}

type takenJob struct {
	Receipt, Key, Value string
	Count               int `json:"delivery_count"`
}

// round adds jobs of each kind, and acknowledges each open one once.
func (q *upgradedQueue) round(n *process.Node) {
	for range 4 {
		for _, outcome := range []string{"accept", "reject", "release", "delay"} {
			q.published++
			key := fmt.Sprint(outcome, "-", q.published)
			q.open[key] = 0
			q.publish(key, "first")
			if outcome == "release" || outcome == "delay" {
				q.publish(key, "blocked")
			}
		}
	}
	held := map[string]takenJob{}
	poll.Until(q.t, "all open jobs are delivered", func() bool {
		var got struct{ Jobs []takenJob }
		postToQueue(n, "take/jobs?limit=100", &got)
		for _, j := range got.Jobs {
			if q.closed[j.Key] || j.Value != "first" || j.Count <= q.open[j.Key] {
				q.t.Fatalf("got %+v, want only the first record of an open key, in a delivery after number %d", j, q.open[j.Key])
			}
			held[j.Key] = j
		}
		for key := range q.open {
			if held[key].Key == "" {
				return false
			}
		}
		return true
	})
	for key, j := range held {
		outcome, _, _ := strings.Cut(key, "-")
		path := outcome + "/" + j.Receipt
		if outcome == "delay" {
			path = "release/" + j.Receipt + "?delay=3600"
		}
		if confirmed := postToQueue(n, path, nil); outcome != "release" {
			q.closed[key] = confirmed
			delete(q.open, key)
		} else if confirmed {
			q.open[key] = j.Count
		}
	}
}

func (q *upgradedQueue) publish(key, value string) {
	_, err := q.publisher.Publish(q.t.Context(), client.Message{Topic: "jobs", Key: []byte(key), Value: []byte(value)})
	report(q.t, err)
}

func postToQueue(n *process.Node, path string, into any) (succeeded bool) {
	resp, err := http.Post("http://"+n.HTTP+"/queues/g/"+path, "", nil)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	return resp.StatusCode < http.StatusMultipleChoices && (into == nil || json.NewDecoder(resp.Body).Decode(into) == nil)
}
