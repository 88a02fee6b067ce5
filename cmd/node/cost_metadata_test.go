//go:build !race

package node

import (
	"fmt"
	"math"
	"runtime"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/admin"
)

// What copies, sorts or indexes all topics or ACLs shows in the allocated bytes.
func TestCostOfAChangeDoesNotGrowWithTheMetadata(t *testing.T) {
	client, created := newCostMeter().start(t, options(t, t.TempDir())).gateways.admin.Load(), 0
	create := func(n int) {
		var topics msg.CreateTopics
		var acls msg.AlterACLs
		for range n {
			created++
			name := fmt.Sprint("t.", created)
			topics.Topics = append(topics.Topics, &msg.NewTopic{Name: name, Partitions: 1, ReplicationFactor: 1})
			acls.Create = append(acls.Create, &msg.CreatedACL{ACL: msg.ACL{Resource: msg.TopicACLResource, Pattern: msg.PrefixedACLPattern,
				Name: name, Principal: "User:ann", Host: "*", Operation: msg.ReadOperation, Permission: msg.AllowPermission}})
		}
		_, terr := admin.Await(client, time.Minute, func() *msg.CreateTopics { return new(topics) })
		_, aerr := admin.Await(client, time.Minute, func() *msg.AlterACLs { return new(acls) })
		if i := client.Image(); i.TopicCount() != created || i.Security().Size() != created {
			t.Fatalf("got %d topics (%v) and %d ACLs (%v), want %d", i.TopicCount(), terr, i.Security().Size(), aerr, created)
		}
	}
	costBeside := func(others int) uint64 {
		create(others - created)
		least := uint64(math.MaxUint64)
		for range 20 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			create(1)
			runtime.ReadMemStats(&after)
			least = min(least, after.TotalAlloc-before.TotalAlloc)
		}
		return least
	}
	if few, many := costBeside(200), costBeside(2000); many > few*3/2 {
		t.Errorf("a topic and an ACL allocate %d bytes beside 2,000 others, want about the %d that they do beside 200", many, few)
	}
}
