//go:build e2e

package links

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/mirror/waves"
	"github.com/troupe/troupe/test/poll"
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

func testDeletedBacklog(t *testing.T, old, here *site) {
	const name, diligent, staying, stale = "backlog", "backlog-diligent", "backlog-staying", "backlog-stale"
	old.create(name, 1)
	old.produce(name, "a", "b", "c")
	for _, group := range []string{name, diligent, staying, stale} {
		old.commit(group, name, 1)
	}
	m := follow(t, old, here, name, name)
	m.run("move backlog-readers --group " + staying)
	m.run("move backlog --topic backlog --group backlog --group " + diligent)
	check(t, here.alter(name, "retention.ms", "-1"))
	aged := &kgo.Record{Topic: name, Value: []byte("d"), Timestamp: time.Now().AddDate(0, -1, 0)}
	check(t, here.client.ProduceSync(here.ctx(), aged).FirstErr())
	old.deleteBefore(name, 3)
	loses := func(group string) string { return fmt.Sprintf("group %q loses unread records", group) }
	m.refuses("back backlog --yes", loses(name), loses(diligent), loses(staying), "backlog:0 from offset 1 to 2",
		"raise retention.ms there")

	here.commit(diligent, name, 3)
	check(t, old.alter(name, "retention.ms", "-1"))
	said := m.try("back backlog --yes --force")
	contains(t, said, loses(name), "with the address of the source")
	for _, unwanted := range []string{loses(diligent), loses(stale), "raise retention.ms"} {
		check(t, equal(unwanted+" is in "+said, strings.Contains(said, unwanted), false))
	}
	check(t, errors.Join(old.hasCommitted(name, name, 3), here.hasCommitted(staying, name, 3)))
}

func testUncommittedPartition(t *testing.T, old, here *site) {
	const name = "untouched"
	old.create(name, 2)
	producer := old.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	check(t, producer.ProduceSync(old.ctx(), &kgo.Record{Topic: name, Partition: 1, Value: []byte("a")}).FirstErr())
	old.commit(name, name, 0)
	m := follow(t, old, here, name, name)
	m.run("move untouched --topic untouched --group untouched")
	deleted, err := old.admin.DeleteRecords(old.ctx(), kadm.OffsetsList{{Topic: name, Partition: 1, At: 1}}.Offsets())
	check(t, errors.Join(err, deleted.Error()))
	m.refuses("back untouched --yes", `group "untouched" loses unread records`, "untouched:1 from offset 0 to 0")
}

func testSourceCleanup(t *testing.T, old, here *site) {
	const name, pushed, compacted = "roomy", "roomy-pushed", "roomy-compacted"
	const small, full = "roomy-compressible", "roomy-full"
	old.create(small, 1, "retention.bytes=10000")
	old.create(full, 1, "retention.bytes=10000")
	old.create(name, 1, "retention.bytes=10000")
	old.create(pushed, 1, "retention.bytes=10000")
	old.create(compacted, 1, "cleanup.policy=compact")
	write := func(s *site, topic string, size int, codec kgo.CompressionCodec) {
		r := &kgo.Record{Topic: topic, Key: []byte("k"), Value: make([]byte, size)}
		if topic != small {
			_, _ = rand.Read(r.Value) // it never fails
		}
		check(t, s.connect(kgo.ProducerBatchCompression(codec)).ProduceSync(s.ctx(), r).FirstErr())
	}
	write(old, pushed, 6000, kgo.NoCompression())
	old.commit(name, name, 0)
	old.commit(name, pushed, 0)
	write(old, full, 12000, kgo.NoCompression())
	old.commit(name, full, 0)
	m := follow(t, old, here, name, name, pushed, compacted, small, full)
	m.run("move roomy --topic roomy* --group roomy")
	check(t, here.alter(compacted, "cleanup.policy", "delete"))
	write(here, name, 20000, kgo.ZstdCompression())
	write(here, pushed, 6000, kgo.ZstdCompression())
	write(here, compacted, 1, kgo.NoCompression())
	write(here, small, 20000, kgo.ZstdCompression())
	write(here, full, 1, kgo.NoCompression())
	m.refuses("back roomy --yes", "records of roomy:0 may take so much room", "records of roomy-pushed:0 may take so much room",
		"only the source compacts roomy-compacted")

	here.commit(name, name, 1)
	here.commit(name, pushed, 1)
	check(t, old.alter(compacted, "cleanup.policy", "delete"))
	m.run("back roomy --dry-run", "may delete records of roomy that all groups have read", `roomy-full:0 that group "roomy" has not read`)

	write(here, full, 11000, kgo.NoCompression())
	old.commit("behind-the-abandoned", full, 1)
	m.refuses("back roomy --yes", `would delete some that group "behind-the-abandoned" has not read`)

	old.commit("stays-behind", name, 0)
	m.refuses("back roomy --yes", `would delete some that group "stays-behind" has not read`)
}

func TestPendingDelayedRecordsMoveWithTheirTarget(t *testing.T) {
	p := startPair(t, 1) // a plan looks at all topics
	old, here := visit(t, p.East), visit(t, p.West)
	const name, staging = "notices", "notices.later"
	old.create(name, 1, "troupe.delay.source="+staging)
	old.create(staging, 1, "troupe.delay.target="+name)
	poll.NoError(t, func() error { return old.post("/events/notices?delay_ms=1", "soon") })
	old.awaitValues(name, `"soon"`)
	m := follow(t, old, here, name, name, staging)
	m.run("move notices --topic notices --dry-run", "these stay in the source", staging)
	plan := m.try("plan")
	contains(t, plan, "notices, notices.later")
	check(t, equal("the scheduler is in "+plan, strings.Contains(plan, "__troupe_delay."+staging), false))

	check(t, old.post("/events/notices?delay_ms=86400000", "tomorrow"))
	for _, topic := range []string{name, staging} {
		m.refuses("move notices --topic "+topic, "pending in the source's notices.later", "--topic notices --topic notices.later")
	}
	m.refuses("move notices --topic notices --topic "+staging, "both clusters would deliver them", "--accept-loss")
	m.run("move notices --accept-loss --topic notices --topic "+staging, "the source delivers them to its own notices, too")
	contains(t, here.troupe("topic", "delayed", staging, "--operator", here.http), "1 record pending")
	check(t, old.alter(staging, "troupe.delay.target", "")) // the remedy of the warning

	m.run("back notices --yes --force", "the source delivers again", "first delete its records there")
	old.deleteBefore(staging, -1)
	check(t, old.alter(staging, "troupe.delay.target", name))
	poll.NoError(t, func() error { return old.post("/events/notices?delay_ms=1", "next") })
	old.awaitValues(name, `"soon"`, `"next"`)
	poll.NoError(t, func() error {
		listed := old.troupe("topic", "delayed", staging, "--operator", old.http)
		return equal("no record is pending in "+listed, strings.Contains(listed, "0 records pending"), true)
	})
}

func testPendingDelays(t *testing.T, old, here *site) {
	const name, staging = "mails", "later.mails"
	old.create(name, 1)
	m := follow(t, old, here, name, name)
	m.run("move mails --topic mails")
	here.create(staging, 1, "troupe.delay.target="+name)
	check(t, here.alter(name, "troupe.delay.source", staging))
	poll.NoError(t, func() error { return here.post("/events/mails?delay_ms=1", "soon") })
	here.awaitValues(name, `"soon"`)
	m.run("back mails --dry-run")
	check(t, here.post("/events/mails?delay_ms=86400000", "tomorrow"))
	m.refuses("back mails --yes",
		"pending in later.mails, and are never delivered unless you wait for them: 1; `troupe topic delayed later.mails`")
	m.run("back mails --yes --force", "pending in later.mails")
	contains(t, here.troupe("topic", "delayed", staging, "--operator", here.http), "1 record pending")
}

func testForeignProgress(t *testing.T, old, here *site) {
	const name, group = "relived", importer.ProgressPrefix + "relived"
	old.create(name, 1)
	m := follow(t, old, here, name, name)
	m.run("move relived --topic relived")
	here.produce(name, "a")
	m.dieAt(name, "before rewind")
	fetched, err := old.admin.FetchOffsets(kadm.RequireStable(old.ctx()), group)
	check(t, err)
	cluster := here.status(name).Cluster
	contains(t, fetched[name][0].Metadata, cluster)
	m.run("back relived")

	m.run("move relived")
	here.produce(name, "b")
	tag := fmt.Sprintf("back/2 %s lost 9", here.status(name).Topics[0].ID)
	old.produce(name, "of the lost cluster")
	check(t, old.admin.CommitAllOffsets(old.ctx(), group, offsetIn(name, 3, tag)))
	m.refuses("back relived --yes", "from a way back before a restore", "others have written to relived:0")
	m.run("back relived --yes --force")
	old.awaitValues(name, "a", "of the lost cluster", "b")
}

// testRolledBackProgress gives the source what an earlier way back may have left. Each partition has the records a and b here.
func testRolledBackProgress(t *testing.T, old, here *site) {
	const name, stamped, purged = "rolled", "rolled-stamped", "rolled-purged"
	at := time.Now()
	a, b := kgo.Record{Key: []byte("a"), Value: []byte("a"), Timestamp: at}, kgo.Record{Key: []byte("b"), Value: []byte("b"), Timestamp: at}
	later, other, tombstone := a, a, kgo.Record{Key: []byte("gone"), Timestamp: at}
	later.Timestamp, other.Value = at.Add(time.Second), []byte("x")
	cases := []struct {
		topic     string
		partition int32
		inSource  []kgo.Record
		next      int
		want      []string
	}{
		{name, 0, []kgo.Record{a}, 1, []string{"a", "b"}},
		{name, 1, []kgo.Record{a, tombstone}, 1, []string{"a", "", "b"}},
		{stamped, 0, []kgo.Record{a}, 1, []string{"a", "b"}},
		{name, 2, []kgo.Record{other}, 1, []string{"x", "a", "b"}},
		{name, 3, []kgo.Record{later}, 1, []string{"a", "a", "b"}},
		{name, 4, []kgo.Record{tombstone}, 1, []string{"", "a", "b"}},
		{name, 5, []kgo.Record{other}, 3, []string{"x", "a", "b"}}, // after a marker
		{name, 6, []kgo.Record{other}, 9, []string{"x", "a", "b"}}, // after the end
		{purged, 0, []kgo.Record{other}, 1, []string{"a", "b"}},
	}
	old.create(name, 7)
	old.create(purged, 1)
	old.create(stamped, 1, "message.timestamp.type=LogAppendTime")
	m := follow(t, old, here, name, name, stamped, purged)
	m.run("move rolled --topic rolled*")
	status, producer, progress := here.status(name), here.connect(kgo.TransactionalID(name)), kadm.Offsets{}
	check(t, producer.BeginTransaction())
	for _, c := range cases {
		write := func(to *kgo.Client, records ...kgo.Record) {
			for _, r := range records {
				r.Topic, r.Partition = c.topic, c.partition
				check(t, to.ProduceSync(here.ctx(), &r).FirstErr())
			}
		}
		write(producer, a, b)
		write(old.client, c.inSource...)
		id := status.Topics[slices.IndexFunc(status.Topics, func(t linkapi.TopicStatus) bool { return t.Topic == c.topic })].ID
		progress.Add(kadm.Offset{Topic: c.topic, Partition: c.partition, At: int64(len(c.inSource)), LeaderEpoch: -1,
			Metadata: fmt.Sprintf("back/2 %s %s %d", id, status.Cluster, c.next)})
	}
	check(t, producer.EndTransaction(here.ctx(), kgo.TryCommit))
	here.awaitValues(name, slices.Repeat([]string{"a", "b"}, 7)...)
	here.awaitValues(stamped, "a", "b")
	poll.NoError(t, func() error { return old.admin.CommitAllOffsets(old.ctx(), importer.ProgressPrefix+name, progress) })
	m.refuses("back rolled --yes", "rolled:2 from a way back before a disk was rolled back", "others have written to rolled:2")
	old.deleteBefore(purged, 1)
	m.refuses("back rolled --yes", "the source has deleted the records of rolled-purged:0")
	m.dieWith(name, "after close", waves.BackOptions{Force: true})
	m.run("back rolled --yes --force", "rolled-purged:0 from a way back before a disk was rolled back")
	for _, c := range cases {
		poll.NoError(t, func() error {
			read, err := old.readOn(old.ctx(), c.topic, map[string][]partition{purged: {{next: 1}}}[c.topic])
			if err != nil {
				return err
			}
			return equal(fmt.Sprint("the values of ", c.topic, ":", c.partition), valuesOf(read[c.partition:][:1]), c.want)
		})
	}
}

func TestWayBackNamesWhatItsSourceHasLostMeanwhile(t *testing.T) {
	p := startPair(t, 1)
	old, here := visit(t, p.East), visit(t, p.West)
	old.create(orders, 1)
	m := follow(t, old, here, orders, orders)
	m.run("move shop --topic " + orders)
	here.produce(orders, "a", "b")
	snapshot := copyDisk(t, p.East.Node(1))
	m.dieAt("shop", "before rewind")
	putDiskBack(t, p.East.Node(1), snapshot)
	old.awaitValues(orders)
	m.run("back shop --yes", "written back to "+orders+":0 are MISSING in the source")
}

func testSourceWithoutDelayedRecords(t *testing.T, old, here *site) {
	const name, staging = "alarms", "alarms.later"
	old.create(name, 1, "troupe.delay.source="+staging)
	old.create(staging, 1, "troupe.delay.target="+name)
	m := follow(t, old, here, name, name, staging)
	m.run("move alarms --topic alarms*")
	check(t, old.alter(staging, "troupe.delay.target", ""))
	said := m.try("back alarms --dry-run")
	contains(t, said, "close here")
	check(t, equal("a warning of delayed records in "+said, strings.Contains(said, "delivers again"), false))
}

func testDeletedOriginal(t *testing.T, old, here *site) {
	for name, moment := range map[string]string{"lost-early": "after close", "lost-late": "before rewind"} {
		old.create(name, 1)
		m := follow(t, old, here, name, name)
		m.run("move " + name + " --topic " + name)
		here.produce(name, "a")
		m.dieAt(name, moment)
		resumed := here.link("resume", name)
		check(t, equal("the closed topic is called open in "+resumed, strings.Contains(resumed, "takes producers"), false))
		old.deleteTopic(name)
		holder := linkapi.WayBackPrefix + name
		contains(t, here.linkFails("delete", holder), "`troupe migrate back "+name+"`", "`troupe link failover "+holder+"`")
		m.refuses("back "+name+" --yes", "--force continues anyway")
		m.run("back "+name+" --yes --force", "open to producers here again")
		check(t, equal("the link that has held the topic", here.status(holder).Name, ""))
		here.produce(name, "b")
		here.awaitValues(name, "a", "b")
	}
}

func testLinkAfterMove(t *testing.T, old, here *site) {
	const name, opened, again = "relinked", "relinked-opened", "relinked-again"
	old.create(name, 1)
	old.create(opened, 1)
	m := follow(t, old, here, name, name, opened)
	m.run("move relinked --topic relinked")
	here.produce(name, "a")
	here.link("failover", name, "--topic", opened, "--yes")
	contains(t, here.linkFails("delete", name), ": "+opened+" has failed over")
	here.link("delete", name, "--accept-loss")
	create := []string{"create", again, "--from", old.kafka, "--topic", name + "*"}
	contains(t, here.linkFails(create...), "relinked-opened was opened to producers here", "exclude it")
	contains(t, here.link(append(create, "--exclude", opened)...), "leave out relinked, which has moved here with application relinked")
	poll.NoError(t, func() error {
		status := here.link("status", again)
		return equal("the move is named in "+status, strings.Contains(status, "all that match have moved here"), true)
	})
	here.produce(name, "b")
	m.run("back relinked --yes")
	old.awaitValues(name, "a", "b")
	here.awaitFollowing(again, name)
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
