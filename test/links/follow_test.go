//go:build e2e

package links

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/test/poll"
)

func TestLink(t *testing.T) {
	share(t, startPair(t, 1), map[string]func(t *testing.T, east, west *site){
		"follows new topics and partitions":          testNewTopicsAndPartitions,
		"follows configs and deleted records":        testConfigsAndRetention,
		"follows schemas":                            testSchemas,
		"works beside a slow address":                testSlowAddressIsNoObstacle,
		"names consumers that were not moved":        testConsumersThatWereNotMovedAreNamed,
		"names workers that were not moved":          testWorkersThatWereNotMovedAreNamed,
		"refuses to switch over to an old cluster":   testSwitchoverNeedsAnUpgradedTarget,
		"keeps copies read-only":                     testReadOnly,
		"takes no marker into a copy":                testMarkersStayOut,
		"holds offsets back at an open transaction":  testOffsetsWaitForOutput,
		"copies both ways with prefixes":             testActiveActive,
		"fails a topic that was created again":       testRecreatedTopic,
		"fails a topic that has missed a tombstone":  testMissedTombstone,
		"fails single topics over and back":          testFailoverOfOneTopic,
		"fails back a topic that has grown":          testFailbackOfGrownTopic,
		"is continued by a new one after its delete": testNewLinkContinues,
		"keeps a slow rate without a burst":          testSlowRate,
		"counts all of an original that is new":      testRecreatedOriginalIsAllAhead,
		"names the delayed delivery that stops":      testPendingRecordsAreKept,
		"reports records that it has missed":         testGapIsReported,
		"deletes only what it has copied":            testOnlyCopiesAreDeleted,
		"keeps a failback's fork out of the way":     testForkStaysOutOfTheWay,
		"deletes the offsets that only a test has":   testSwitchoverAfterATest,
		"sets groups back in a failover":             testFailoverAfterATest,
		"sets groups back with long metadata":        testFailoverKeepsLongMetadata,
		"sets groups back in topics new to them":     testFailoverOfTopicsThatOnlyATestHasRead,
		"sets a queue back when its workers stop":    testFailoverBesideTestWorkers,
		"fails back after the end of a transaction":  testMarkerIsNoUseOfTheSource,
		"fails back once the members have left":      testFailbackBesideMembers,
		"fails back unchecked only if confirmed":     testFailbackWithoutTheCheck,
		"has no lag in records while it is paused":   testLagOfAPausedLink,
		"lets a stream processor continue":           testStreamsContinue,
	})
}

func testNewTopicsAndPartitions(t *testing.T, east, west *site) {
	west.link("create", "new", "--from", east.kafka, "--topic", "new-*", "--exclude", "*-test")
	east.create("new-test", 1)
	east.create("new-orders", 1)
	east.produce("new-orders", "a")
	west.awaitValues("new-orders", "a")
	grown, err := east.admin.UpdatePartitions(east.ctx(), 3, "new-orders")
	check(t, errors.Join(err, grown.Error()))
	check(t, east.connect().ProduceSync(east.ctx(), &kgo.Record{Topic: "new-orders", Partition: 2, Value: []byte("b")}).FirstErr())
	west.awaitCopy("new-orders", east)
	check(t, equal("the number of the link's topics", len(west.status("new").Topics), 1))
	for _, output := range []string{west.link("status", "new"), west.link("failover", "new", "--dry-run")} {
		contains(t, output, "the list of topics and partitions is ", "s old")
	}
}

// alter sets a config of a topic, or deletes it if the value is "".
func (s *site) alter(topic, name, value string) error {
	change := kadm.AlterConfig{Name: name, Value: &value}
	if value == "" {
		change = kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name}
	}
	altered, err := s.admin.AlterTopicConfigs(s.ctx(), []kadm.AlterConfig{change}, topic)
	check(s.t, err)
	return altered[0].Err
}

func (s *site) awaitConfig(topic, name, want string) {
	s.t.Helper()
	poll.NoError(s.t, func() error {
		described, err := s.admin.DescribeTopicConfigs(s.ctx(), topic)
		check(s.t, err)
		for _, c := range described[0].Configs {
			if c.Key == name {
				return equal(name+" of "+topic, c.MaybeValue(), want)
			}
		}
		return fmt.Errorf("got no %s of %s, want %s", name, topic, want)
	})
}

func testConfigsAndRetention(t *testing.T, east, west *site) {
	name := linkTopic("configured", east, west, "max.message.bytes=50000", "min.compaction.lag.ms=7", "delete.retention.ms=1000")
	west.awaitConfig(name, "max.message.bytes", "50000")
	east.produce(name, "b", "c")
	west.awaitValues(name, "a", "b", "c")
	check(t, east.alter(name, "max.message.bytes", "60000"))
	check(t, east.alter(name, "min.compaction.lag.ms", ""))
	check(t, west.alter(name, "delete.retention.ms", "5"))
	check(t, equal("compacting the copy", west.alter(name, "cleanup.policy", "compact"), kerr.PolicyViolation))
	before := kadm.Offsets{}
	before.AddOffset(name, 0, 2, -1)
	deleted, err := east.admin.DeleteRecords(east.ctx(), before)
	check(t, errors.Join(err, deleted.Error()))
	west.awaitConfig(name, "max.message.bytes", "60000")
	west.awaitConfig(name, "min.compaction.lag.ms", "0")
	west.awaitConfig(name, "delete.retention.ms", "1000")
	poll.NoError(t, func() error {
		starts, err := west.admin.ListStartOffsets(west.ctx(), name)
		return errors.Join(err, equal("the start of the copy", starts[name][0].Offset, 2))
	})

	check(t, east.alter(name, "cleanup.policy", "compact"))
	west.awaitConfig(name, "cleanup.policy", "compact")

	check(t, east.alter(name, "max.message.bytes", "70000")) // the reverse link would revert it
	west.link(reversing("switchover", name, east)...)
	west.awaitConfig(name, "max.message.bytes", "70000")
}

func (s *site) awaitResponse(method, path, body, want string) {
	s.t.Helper()
	poll.NoError(s.t, func() error {
		if status, got := s.request(method, path, body); !strings.Contains(got, want) {
			return fmt.Errorf("%s %s: got %d %s, want %s in it", method, path, status, got, want)
		}
		return nil
	})
}

func testSchemas(t *testing.T, east, west *site) {
	east.awaitResponse("POST", "/subjects/a/versions", `{"schema": "\"string\""}`, `"id":1`)
	west.link("create", "schemas", "--from", east.kafka, "--topic", "_schemas")
	west.awaitFollowing("schemas", "_schemas")
	west.awaitResponse("GET", "/schemas/ids/1/schema", "", `"string"`)
	if status, response := west.request("POST", "/subjects/b/versions", `{"schema": "\"long\""}`); status/100 != 4 {
		t.Errorf("registering a schema in the copy: got %d %s, want a rejection", status, response)
	}
	east.awaitResponse("POST", "/subjects/b/versions", `{"schema": "\"int\""}`, `"id":2`)
	west.link(reversing("switchover", "schemas", east)...)
	west.awaitResponse("POST", "/subjects/c/versions", `{"schema": "\"long\""}`, `"id":3`)
	east.awaitResponse("GET", "/schemas/ids/3/schema", "", `"long"`)

	// Both clusters register a schema after a failover. The records of either must decode in both after the failback.
	contains(t, east.link("failover", "schemas", "--yes"), "give new schemas the ids from")
	lost, kept := west.register("d", "float"), east.register("d", "double")
	contains(t, east.link(reversing("failback", "schemas", west, "--accept-loss")...), "add the source's schemas with the id 4")
	for _, s := range []*site{east, west} {
		s.awaitSchema(kept, "double")
		s.awaitSchema(lost, "float")
		s.awaitResponse("GET", "/subjects/d/versions/latest/schema", "", `"double"`)
	}
}

func testReadOnly(t *testing.T, east, west *site) {
	name := linkTopic("guarded", east, west)
	west.rejectsProducers(name)
	if status, response := west.request("POST", "/events/"+name, `"over HTTP"`); status/100 != 4 {
		t.Errorf("producing over HTTP: got %d %s, want a rejection", status, response)
	}
	overNATS, err := client.Connect(west.ctx(), west.nats, client.WithTimeout(hangAfter))
	check(t, err)
	defer overNATS.Close()
	_, err = overNATS.Publisher().Publish(west.ctx(), client.Message{Topic: name, Value: []byte("over NATS")})
	contains(t, fmt.Sprint(err), "link")
	changes := map[string]string{"link.name": "", "link.path": "x", "import.source": "x", "accept.stored.batches": "false"}
	for config, value := range changes {
		if west.alter(name, config, value) == nil {
			t.Errorf("changing %s of the copy: got success, want an error", config)
		}
	}
	copied := client.TopicPartition{Topic: name}
	contains(t, fmt.Sprint(client.DeleteMessages(west.ctx(), overNATS, map[client.TopicPartition]int64{copied: 1})), "in its source")
	contains(t, fmt.Sprint(overNATS.Admin().AddPartitions(west.ctx(), name, 2)), "in its source")
	claim := map[string]string{"link.name": name, "accept.stored.batches": "true"}
	contains(t, fmt.Sprint(overNATS.Admin().CreateTopic(west.ctx(), "pretender", client.TopicConfig{Configs: claim})), "only link")
	west.create("pretender", 1)
	contains(t, fmt.Sprint(overNATS.Admin().SetTopicConfigs(west.ctx(), "pretender", claim)), "only link")
	east.produce(name, "b")
	west.awaitValues(name, "a", "b")
	west.awaitCopy(name, east)
}

// A transaction ends with a marker in each partition that it has tried to write to. In a copy, that would take the offset of a record.
func testMarkersStayOut(t *testing.T, east, west *site) {
	name := linkTopic("unmarked", east, west)
	west.awaitValues(name, "a")
	west.create("marked", 1)
	producer := west.begin("marked", "accepted")
	id, epoch, err := producer.ProducerID(west.ctx())
	check(t, err)
	add := kmsg.NewPtrAddPartitionsToTxnRequest() // as clients do before they produce, unless they know KIP-890
	add.TransactionalID, add.ProducerID, add.ProducerEpoch = "marked-accepted", id, epoch
	add.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: name, Partitions: []int32{0}}}
	added, err := add.RequestWith(west.ctx(), west.client)
	check(t, err)
	check(t, kerr.ErrorForCode(added.Topics[0].Partitions[0].ErrorCode))
	check(t, producer.EndTransaction(west.ctx(), kgo.TryAbort))
	poll.NoError(t, func() error {
		described, err := west.admin.DescribeTransactions(west.ctx(), "marked-accepted")
		return errors.Join(err, equal("the transaction", described["marked-accepted"].State, "CompleteAbort"))
	})
	check(t, equal("the end of the copy", endsOf(west.read(name)), []int64{1}))
	east.produce(name, "b")
	west.awaitCopy(name, east)
}

func testOffsetsWaitForOutput(t *testing.T, east, west *site) {
	east.create("job-input", 1)
	east.create("job-output", 1)
	east.produce("job-input", "a", "b")
	east.commit("job", "job-input", 1)
	west.link("create", "job", "--from", east.kafka, "--topic", "job-*")
	poll.NoError(t, func() error { return west.hasCommitted("job", "job-input", 1) })
	other := east.begin("job-output", "open")
	east.produce("job-output", "output of b")
	east.commit("job", "job-input", 2)
	west.awaitResponse("GET", "/admin/links/job", "", "the offsets of groups are copied when job-output")
	contains(t, west.link("status", "job"), "waits for an open transaction")
	check(t, west.hasCommitted("job", "job-input", 1))
	check(t, other.EndTransaction(east.ctx(), kgo.TryAbort))
	poll.NoError(t, func() error { return west.hasCommitted("job", "job-input", 2) })
	check(t, equal("the output", valuesOf(west.read("job-output")), []string{"output of b"}))
}

func testActiveActive(t *testing.T, east, west *site) {
	east.create("clicks", 1)
	west.create("clicks", 1)
	east.produce("clicks", "in east")
	west.produce("clicks", "in west")
	east.commit("counter", "clicks", 1)
	contains(t, west.linkFails("create", "east", "--from", east.kafka, "--topic", "clicks"), "give the link a prefix")
	contains(t, west.linkFails("create", "east", "--from", west.kafka), "the same cluster")
	west.link("create", "east", "--from", east.kafka, "--topic", "*clicks", "--prefix", "east.")
	west.awaitValues("east.clicks", "in east")
	contains(t, east.linkFails("create", "west", "--from", west.kafka, "--topic", "east.clicks", "--prefix", "west."), "cycle")
	contains(t, east.link("create", "west", "--from", west.kafka, "--topic", "*clicks", "--prefix", "west."), "skip east.clicks")
	east.awaitValues("west.clicks", "in west")
	poll.NoError(t, func() error { return west.hasCommitted("counter", "east.clicks", 1) })
	west.awaitResponse("GET", "/admin/links/east", "", "west.clicks")
	for link, s := range map[string]*site{"east": west, "west": east} {
		status := s.status(link)
		check(t, equal("the numbers of copied and of skipped topics", []int{len(status.Topics), len(status.Skipped)}, []int{1, 1}))
	}
	contains(t, west.linkFails(reversing("switchover", "east", east)...), "can't be reversed")

	west.link("failover", "east", "--yes")
	west.produce("east.clicks", "after the failover")
	west.awaitValues("east.clicks", "in east", "after the failover")
}

func (s *site) awaitFailure(link, topic, reason string) {
	s.t.Helper()
	s.awaitTopic(link, topic, "has failed: "+reason, func(t linkapi.TopicStatus) bool {
		return t.State == linkapi.Failed && strings.Contains(t.Failure, reason)
	})
}

func testRecreatedTopic(t *testing.T, east, west *site) {
	east.create("again-other", 1)
	east.create("again", 1)
	east.produce("again", "old")
	west.link("create", "again", "--from", east.kafka, "--topic", "again*")
	west.awaitValues("again", "old")
	east.deleteTopic("again")
	east.create("again", 1)
	east.produce("again", "new", "newer")
	west.awaitFailure("again", "again", "created again")
	contains(t, west.linkFails(reversing("switchover", "again", east)...), "nothing was changed")
	east.produce("again-other", "a")
	west.awaitValues("again-other", "a")
	check(t, equal("the copy", valuesOf(west.read("again")), []string{"old"}))
	west.deleteTopic("again")
	west.awaitValues("again", "new", "newer")
	west.awaitFollowing("again", "again")
}

func testMissedTombstone(t *testing.T, east, west *site) {
	name := linkTopic("tombstones", east, west, "cleanup.policy=compact", "segment.ms=100", "delete.retention.ms=1",
		"min.cleanable.dirty.ratio=0.001")
	west.awaitValues(name, "a")
	west.link("pause", name)
	west.awaitTopic(name, name, "falls behind, as its last fetch has ended", func(t linkapi.TopicStatus) bool {
		return t.LagSeconds != nil && *t.LagSeconds > 2
	})
	check(t, east.client.ProduceSync(east.ctx(), &kgo.Record{Topic: name, Key: []byte("a")}).FirstErr())
	poll.NoError(t, func() error {
		check(t, east.client.ProduceSync(east.ctx(), &kgo.Record{Topic: name, Key: []byte("b"), Value: []byte("b")}).FirstErr())
		return equal("the first key in the source", east.read(name)[0].entries[0].key, "b")
	})
	west.link("resume", name)
	west.awaitFailure(name, name, "tombstone")
	west.deleteTopic(name)
	poll.NoError(t, func() error {
		return equal("the new copy", lastOfKeys(west.read(name)[0].entries), lastOfKeys(east.read(name)[0].entries))
	})
	west.awaitFollowing(name, name)
}

func testFailoverOfOneTopic(t *testing.T, east, west *site) {
	for _, topic := range []string{"one-moved", "one-kept"} {
		east.create(topic, 1)
		east.produce(topic, "a")
	}
	west.link("create", "one", "--from", east.kafka, "--topic", "one-*")
	west.awaitValues("one-moved", "a")
	west.awaitValues("one-kept", "a")
	contains(t, west.linkFails("failover", "one", "--topic", "one-moved", "--topic", "typo", "--yes"), "no copy named typo")
	west.rejectsProducers("one-moved")
	west.rehearse(east, "failover", "one", "--topic", "one-moved", "--yes")
	west.produce("one-moved", "in west")
	west.rejectsProducers("one-kept")

	west.awaitTopic("one", "one-moved", "has a reachable source", func(t linkapi.TopicStatus) bool { return t.Source != nil })
	east.produce("one-moved", "in east")
	east.produce("one-kept", "b")
	west.awaitTopic("one", "one-moved", "is written in the source", func(t linkapi.TopicStatus) bool {
		return t.Source != nil && t.Source.Written
	})
	contains(t, west.link("status", "one"), "THE SOURCE TAKES WRITES")
	west.awaitValues("one-kept", "a", "b")

	west.link(reversing("failback", "one", east, "--accept-loss")...)
	east.awaitValues("one-moved", "a", "in west")
	east.awaitValues(east.status("one").Forks[0].Fork, "a", "in east")
	east.produce("one-kept", "c")
	west.awaitValues("one-kept", "a", "b", "c")

	east.awaitFollowing("one", "one-moved")
	east.link(reversing("switchover", "one", west)...)
	east.produce("one-moved", "back in east")
	west.awaitValues("one-moved", "a", "in west", "back in east")
}

func testFailbackOfGrownTopic(t *testing.T, east, west *site) {
	name := linkTopic("grown", east, west)
	west.awaitValues(name, "a")
	west.link("failover", name, "--yes")
	grown, err := west.admin.UpdatePartitions(west.ctx(), 2, name)
	check(t, errors.Join(err, grown.Error()))
	check(t, west.connect().ProduceSync(west.ctx(), &kgo.Record{Topic: name, Partition: 1, Value: []byte("b")}).FirstErr())
	east.produce(name, "lost")
	west.link(reversing("failback", name, east, "--accept-loss")...)
	east.awaitValues(name, "a", "b")
	east.awaitCopy(name, west)
	east.awaitValues(east.status(name).Forks[0].Fork, "a", "lost")
}

func testNewLinkContinues(t *testing.T, east, west *site) {
	name := linkTopic("continued", east, west)
	contains(t, west.linkFails("create", "successor", "--from", east.kafka, "--topic", name), "copies it already")
	west.link("delete", name)
	west.rejectsProducers(name)
	east.produce(name, "b")
	west.link("create", "successor", "--from", east.kafka, "--topic", name)
	west.awaitValues(name, "a", "b")
	west.awaitFollowing("successor", name)
	west.link("delete", "successor")
	check(t, west.alter(name, "accept.stored.batches", "false"))
	poll.NoError(t, func() error { return west.send(name, "c") })
	west.awaitValues(name, "a", "b", "c")
}
