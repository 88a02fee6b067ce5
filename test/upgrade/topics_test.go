//go:build e2e

package upgrade

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

// TestTopicsAreCreatedWhileNodesAreUpgraded kills each node of a cluster with two releases while clients create topics through the
// others. A lost answer is found only if all nodes concerned know how, but a client never hears that somebody else has created
// its topic.
func TestTopicsAreCreatedWhileNodesAreUpgraded(t *testing.T) {
	earlier := earlierRelease(t)
	current := process.Binary(program.Troupe(t))
	nodes := startCluster(t, earlier)
	for upgraded, next := range nodes {
		if err := next.Stop(); err != nil {
			t.Error(err)
		}
		current(next)
		next.Restart()
		created, unknown := 0, 0
		for i, killed := range nodes {
			c, u := createTopicsWhile(t, fmt.Sprintf("topic-%d-%d", upgraded, i), nodes[(i+1)%len(nodes)], killed.Kill)
			created, unknown = created+c, unknown+u
			killed.Restart()
		}
		t.Logf("with %d nodes upgraded, %d topics were created, and %d clients did not learn what became of theirs", upgraded+1, created,
			unknown)
		if upgraded == len(nodes)-1 && unknown > 0 {
			t.Errorf("all nodes are upgraded, and %d answers were lost", unknown)
		}
	}
}

// createTopicsWhile lets clients create topics through a node before and after an event. It returns how many were created, and how many
// requests had an unknown outcome.
func createTopicsWhile(t *testing.T, prefix string, through *process.Node, event func()) (created, unknown int) {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(through.Bootstrap))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var mu sync.Mutex
	var all sync.WaitGroup
	until := time.Now().Add(time.Second)
	for id := range 8 {
		all.Go(func() {
			for n := 0; time.Now().Before(until); n++ {
				q, topic := kmsg.NewPtrCreateTopicsRequest(), kmsg.NewCreateTopicsRequestTopic()
				topic.Topic, topic.NumPartitions, topic.ReplicationFactor = fmt.Sprintf("%s-%d-%d", prefix, id, n), 1, -1
				q.Topics = append(q.Topics, topic)
				answer, err := cl.SeedBrokers()[0].Request(t.Context(), q)
				if err != nil {
					t.Error(err)
					return
				}
				mu.Lock()
				switch code := answer.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode; code {
				case 0:
					created++
				case kerr.RequestTimedOut.Code:
					unknown++
				default:
					t.Errorf("creating topic %s: got %v, want success or an unknown outcome", topic.Topic, kerr.ErrorForCode(code))
				}
				mu.Unlock()
			}
		})
	}
	time.Sleep(500 * time.Millisecond)
	event()
	all.Wait()
	return created, unknown
}
