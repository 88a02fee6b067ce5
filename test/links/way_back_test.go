//go:build e2e

package links

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/mirror/waves"
)

func testExpiredKeys(t *testing.T, old, here *site) {
	const name = "expiring"
	old.create(name, 1, "cleanup.policy=compact,delete")
	old.produce(name, "a", "b")
	m := follow(t, old, here, name, name)
	m.run("move expiring --topic expiring")
	here.produce(name, "c", "d")
	here.deleteBefore(name, 3)
	m.run("back expiring --yes", "expiring  1 ", "keep their old value in the source: 2")
	old.awaitValues(name, "a", "b", "d")
}

// readToSecond gives a topic records whose offsets change on the way back. A group is left at the second, which gets offset 1.
func (s *site) readToSecond(group, topic string) {
	s.transact(topic, "a", kgo.TryCommit)
	s.awaitValues(topic, "a")
	s.produce(topic, "b")
	s.commit(group, topic, 2)
}

func testCyclicWayBack(t *testing.T, old, here *site) {
	const requests, replies = "rpc-requests", "rpc-replies"
	readers := map[string]string{requests: "rpc-server", replies: "rpc-caller"}
	for topic, group := range readers {
		old.create(topic, 1)
		old.commit(group, topic, 0)
	}
	old.create("rpc.uncopied", 1)
	m := follow(t, old, here, "rpc-", requests, replies)
	m.run("move caller --group rpc-caller --topic " + requests)
	m.run("move server --group rpc* --topic rpc*", "here: rpc-replies\n", "offsets: rpc-server\n", "does not select them: rpc.uncopied")
	m.refuses("move nothing --topic rpc-*", "has moved already")
	for topic, group := range readers {
		here.readToSecond(group, topic)
	}
	here.commit("rpc-caller-v2", replies, 2)
	m.refuses("back caller --yes", "`troupe migrate back caller server`", "add them with --group", "rpc-caller-v2")
	m.run("back caller server --yes --group rpc-caller-v2")
	for topic, group := range readers {
		old.awaitValues(topic, "a", "b")
		check(t, old.hasCommitted(group, topic, 1))
	}
	check(t, old.hasCommitted("rpc-caller-v2", replies, 1))
}

func testBusyGroup(t *testing.T, old, here *site) {
	const name, other, busy, stopped = "parcels", "letters", "archive", "tracker"
	old.create(name, 1)
	m := follow(t, old, here, name, name)
	m.run("move parcels --topic parcels")
	here.readToSecond(stopped, name)
	here.commit(busy, name, 2)
	here.create(other, 1)
	here.produce(other, "a")
	join := func() *kgo.Client {
		member := here.connect(kgo.ConsumerGroup(busy), kgo.ConsumeTopics(other), kgo.DisableAutoCommit())
		check(t, member.PollFetches(here.ctx()).Err())
		return member
	}
	member := join()
	m.refuses("back parcels --dry-run", `group "archive" has members here`)
	member.Close()
	m.dieAt(name, "before rewind")
	member = join()
	m.refuses("back parcels", `group "archive"`, "can start in the source")
	check(t, here.hasCommitted(stopped, name, 1))
	here.commit(stopped, name, 2)
	member.Close()
	m.run("back parcels")
	check(t, errors.Join(here.hasCommitted(busy, name, 1), here.hasCommitted(stopped, name, 2)))
}

func TestOnlyTheRewindWaitsForANodeThatIsDown(t *testing.T) {
	p := startPair(t, 3)
	old, here := visit(t, p.East), visit(t, p.West)
	old.create(orders, 1)
	old.commit(billing, orders, 0)
	m := follow(t, old, here, orders, orders)
	m.run("move reader --group " + billing)
	m.run("move writer --topic orders")
	here.readToSecond(billing, orders)
	check(t, p.West.Node(3).Stop())

	ctx, interrupt := context.WithCancel(here.ctx())
	defer interrupt()
	run := m.open(func(string) bool { return false })
	defer run.Close()
	run.Waiting = func(reason string) {
		if strings.Contains(reason, "node 3 of this cluster") {
			interrupt()
		}
	}
	_, err := run.Back(ctx, []string{"writer"}, waves.BackOptions{Confirm: func(waves.Result) error { return nil }})
	contains(t, fmt.Sprint(err), "can start in the source")
	m.run("back reader --yes")
	old.awaitValues(orders, "a", "b")
	check(t, old.hasCommitted(billing, orders, 1))

	p.West.Node(3).Start()
	m.run("back writer")
	here.awaitCopy(orders, old)
}
