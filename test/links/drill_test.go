//go:build e2e

package links

import (
	"errors"
	"regexp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

func TestResumeAfterAFailover(t *testing.T) {
	share(t, startPair(t, 1), map[string]func(t *testing.T, east, west *site){
		"follows again after a false alarm":    testFalseAlarm,
		"leaves single topics unless named":    testSingleTopicResumes,
		"is rejected if the source is closed":  testResumeDuringASwitchover,
		"can be given up while it waits":       testResumeIsGivenUp,
		"leaves a topic without original open": testResumeWithoutOriginal,
		"names the offsets that it deletes":    testResumeBesideAMovedGroup,
		"lets a later reset follow":            testResetAfterADrill,
		"deletes the offsets of the drill":     testOffsetsOfTheDrill,
		"returns to the copied offsets":        testOffsetsWhileCatchingUp,
		"names the records that were deleted":  testRecordsDeletedInTheDrill,
		"gives no schema id twice":             testSchemasOfTheDrill,
		"copies a compacted copy anew":         testCompactionInTheDrill,
	})
}

func testFalseAlarm(t *testing.T, east, west *site) {
	name := linkTopic("alarm", east, west)
	west.awaitValues(name, "a")
	east.commit(name, name, 0)
	west.link("failover", name, "--yes")
	west.consume(name, name, 1)
	west.awaitTopic(name, name, "has a source", func(t linkapi.TopicStatus) bool { return t.Source != nil })
	east.produce(name, "b")
	west.awaitTopic(name, name, "is written in the source", func(t linkapi.TopicStatus) bool { return t.Source != nil && t.Source.Written })
	contains(t, west.link("status", name), "troupe link resume")
	contains(t, west.linkFails(reversing("failback", name, east)...), "THE SOURCE IS IN USE", "troupe link resume", "nothing was changed")
	contains(t, west.link(reversing("failback", name, east, "--dry-run", "--accept-loss")...), "warning: THE SOURCE IS IN USE")
	contains(t, west.linkFails("delete", name), "no failback recovers", "troupe link resume", "--accept-loss")
	west.rehearse(east, "resume", name)
	check(t, west.hasCommitted(name, name, 0))
	isAsBefore(name, east, west, "a", "b")
	check(t, equal("the forks", len(west.status(name).Forks), 0))

	west.link("failover", name, "--yes")
	west.awaitTopic(name, name, "has an idle source", func(t linkapi.TopicStatus) bool { return t.Source != nil && !t.Source.Written })
}

func TestFailbackKnowsOfWritesWithOldTimestampsAfterARestart(t *testing.T) {
	p := startPair(t, 1)
	east, west := visit(t, p.East), visit(t, p.West)
	name := linkTopic("replayed", east, west)
	west.awaitValues(name, "a")
	west.link("failover", name, "--yes")
	west.awaitTopic(name, name, "has a source", func(t linkapi.TopicStatus) bool { return t.Source != nil })
	p.West.KillAll()
	old := &kgo.Record{Topic: name, Value: []byte("b"), Timestamp: time.Now().Add(-time.Hour)}
	check(t, east.client.ProduceSync(east.ctx(), old).FirstErr())
	p.West.StartAll()
	contains(t, west.linkFails(reversing("failback", name, east)...), "THE SOURCE IS IN USE", "nothing was changed")
	west.awaitTopic(name, name, "is written in the source", func(t linkapi.TopicStatus) bool { return t.Source != nil && t.Source.Written })

	west.link("resume", name)
	west.awaitValues(name, "a", "b")
	west.link("failover", name, "--yes")
	west.link(reversing("failback", name, east)...)
}

func TestResumeKeepsOwnRecordsInAForkEvenIfTopicsCannotBeDeleted(t *testing.T) {
	p := startPair(t, 1, cluster.Set("delete.topic.enable", "false"))
	east, west := visit(t, p.East), visit(t, p.West)
	name := linkTopic("drill", east, west)
	west.awaitValues(name, "a")
	west.link("failover", name, "--yes")
	east.produce(name, "b")
	west.produce(name, "test")
	before := stateOf(name, west)
	contains(t, west.linkFails("resume", name), "in drill", "--yes")
	check(t, equal("the link after the refusal", stateOf(name, west), before))
	out := west.rehearse(east, "resume", name, "--yes")
	contains(t, out, "PARTITION:OFFSET 0:1")
	west.awaitValues(regexp.MustCompile(`drill-unreplicated-\w+`).FindString(out), "a", "test")
	isAsBefore(name, east, west, "a", "b")
	finishSwitchover(name, east, west, "a", "b", "again")
}

func testSingleTopicResumes(t *testing.T, east, west *site) {
	const name, here = "single", "east.single"
	east.create(name, 1)
	east.produce(name, "a")
	west.link("create", name, "--from", east.kafka, "--topic", name, "--prefix", "east.")
	west.awaitValues(here, "a")
	west.link("failover", name, "--topic", here, "--yes")
	contains(t, west.link("resume", name), "nothing to change")
	contains(t, west.linkFails("resume", name, "--topic", "typo"), "no copy named typo")
	west.rehearse(east, "resume", name, "--topic", here)
	east.produce(name, "b")
	west.awaitValues(here, "a", "b")
}

func testResumeDuringASwitchover(t *testing.T, east, west *site) {
	name := linkTopic("halfway", east, west)
	killAfter(linkapi.Promote, name, east, west)
	contains(t, west.linkFails("resume", name, "--topic", name, "--yes"), "no cluster would take its producers")
	finishSwitchover(name, east, west, "a")
}

func testResumeIsGivenUp(t *testing.T, east, west *site) {
	name := linkTopic("waiting", east, west)
	west.awaitValues(name, "a")
	west.link("failover", name, "--yes")
	producer := west.begin(name, "slow")
	_, response := west.request("POST", "/admin/links/"+name+"/resume", `{"confirmed":true}`)
	contains(t, response, "pending")
	west.pausesProducers(name)
	west.link("failover", name, "--yes")
	check(t, producer.EndTransaction(west.ctx(), kgo.TryCommit))
	west.link(reversing("failback", name, east)...)
	east.awaitValues(name, "a", "slow")
}

func testResumeBesideAMovedGroup(t *testing.T, east, west *site) {
	name := linkTopic("moved", east, west)
	west.awaitValues(name, "a")
	east.commit(name, name, 0)
	migration{t, east, west}.run("move moved --group moved")
	member := west.connect(kgo.ConsumerGroup(name), kgo.ConsumeTopics(name))
	franz.Poll(t, member, 1)
	poll.NoError(t, func() error { return equal("the consumers that were not moved", len(west.status(name).Consumers), 0) })
	west.link("failover", name, "--yes")
	west.produce(name, "test")
	check(t, member.CommitRecords(west.ctx(), franz.Poll(t, member, 1).Records()...))
	contains(t, west.linkFails("resume", name, "--yes"), `group "moved" has moved here`)
	west.produce(name, "still open")
	member.Close()
	contains(t, west.link("resume", name, "--yes"), `group "moved" LOSES ITS OFFSETS`, "\nmoved,0,1\n")
}

func testResumeWithoutOriginal(t *testing.T, east, west *site) {
	name := linkTopic("orphan", east, west)
	west.link("failover", name, "--yes")
	east.deleteTopic(name)
	contains(t, west.link("resume", name, "--yes"), "orphan can't follow", "delete it here")
	west.produce(name, "b")
	contains(t, west.linkFails(reversing("switchover", name, east)...), "delete it here")
	east.create(name, 1)
	east.produce(name, "new")
	west.deleteTopic(name)
	west.awaitFollowing(name, name)
	west.link(reversing("switchover", name, east)...)
}

// consume has a member of a group read and commit a number of records.
func (s *site) consume(group, topic string, records int) {
	s.t.Helper()
	member := s.connect(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic))
	check(s.t, member.CommitRecords(s.ctx(), franz.Poll(s.t, member, records).Records()...))
	member.Close()
}

func testResetAfterADrill(t *testing.T, east, west *site) {
	name := linkTopic("reset", east, west)
	east.produce(name, "b")
	west.awaitValues(name, "a", "b")
	west.link("failover", name, "--yes")
	west.consume(name, name, 2)
	west.consume("reset-new", name, 2)
	east.commit(name, name, 1)
	west.link("resume", name)
	check(t, west.hasCommitted(name, name, 1))
	east.commit(name, name, 0)
	east.commit("reset-new", name, 1)
	poll.NoError(t, func() error { return west.hasCommitted(name, name, 0) })

	west.awaitResponse("GET", "/admin/links/"+name, "", "group reset-new has read further here")
	check(t, west.hasCommitted("reset-new", name, 2))
	contains(t, west.troupe("group", "delete", "reset-new"), "deleted")
	poll.NoError(t, func() error { return west.hasCommitted("reset-new", name, 1) })
}

func testOffsetsOfTheDrill(t *testing.T, east, west *site) {
	name := linkTopic("nightly", east, west)
	east.create("nightly-other", 1)
	east.commit(name, "nightly-other", 0)
	west.awaitValues(name, "a")
	west.link("failover", name, "--yes")
	west.consume(name, name, 1)
	west.consume("nightly-own", name, 1)
	contains(t, west.link("resume", name), `group "nightly" loses these offsets`, "\nnightly,0,1\n")
	check(t, errors.Join(west.hasCommitted(name, name, 0), west.hasCommitted("nightly-own", name, 1)))
}

func testOffsetsWhileCatchingUp(t *testing.T, east, west *site) {
	const name, input, output = "late", "late-input", "late-output"
	for _, topic := range []string{input, output} {
		east.create(topic, 1)
		east.produce(topic, "a", "b", "c")
		east.commit(name, topic, 1)
	}
	west.link("create", name, "--from", east.kafka, "--topic", name+"-*")
	west.awaitFollowing(name, input, output)
	west.link(reversing("switchover", name, east)...) // which leaves no doubt about the offsets that were last copied
	east.awaitFollowing(name, input, output)
	east.link(reversing("switchover", name, west)...)
	west.link("failover", name, "--yes")
	west.consume(name, input, 2)
	west.produce(output, "test")
	blocking := east.begin(output, "open")
	east.produce(output, "output of b and c")
	east.commit(name, input, 3)
	east.commit(name, output, 2)
	west.link("resume", name, "--yes")
	west.awaitResponse("GET", "/admin/links/"+name, "", "the offsets of groups are copied when "+output)
	check(t, errors.Join(west.hasCommitted(name, input, 1), west.hasCommitted(name, output, 1)))
	check(t, blocking.EndTransaction(east.ctx(), kgo.TryAbort))
	poll.NoError(t, func() error {
		return errors.Join(west.hasCommitted(name, input, 3), west.hasCommitted(name, output, 2))
	})
}

func testRecordsDeletedInTheDrill(t *testing.T, east, west *site) {
	const name, here, warning = "purged", "east.purged", "loses them after a switchover, in east.purged:0"
	east.create(name, 1)
	east.produce(name, "a")
	west.link("create", name, "--from", east.kafka, "--topic", name, "--prefix", "east.")
	west.awaitValues(here, "a")
	west.link("failover", name, "--yes")
	west.deleteBefore(here, 1)
	contains(t, west.link("resume", name), warning)
	east.produce(name, "b")
	poll.NoError(t, func() error {
		ends, err := west.admin.ListEndOffsets(west.ctx(), here)
		return errors.Join(err, equal("the end of the copy", ends[here][0].Offset, 2))
	})
	west.awaitResponse("GET", "/admin/links/"+name, "", warning)
	west.deleteTopic(here)
	west.awaitFollowing(name, here)
	west.awaitValues(here, "a", "b")
}

func testSchemasOfTheDrill(t *testing.T, east, west *site) {
	const name = "registry"
	west.link("create", name, "--from", east.kafka, "--topic", "_schemas")
	west.awaitSchema(east.register("first", "int"), "int")
	west.link("failover", name, "--yes")
	used := west.register("drill", "long")
	west.link("resume", name, "--yes")
	west.awaitFollowing(name, "_schemas")
	west.link(reversing("switchover", name, east)...)
	if got := west.register("later", "float"); got <= used {
		t.Errorf("got the id %d, want one above the drill's %d", got, used)
	}
}

func testCompactionInTheDrill(t *testing.T, east, west *site) {
	const name, table = "history", "history-table"
	east.create(name, 1)
	east.create(table, 1, "cleanup.policy=compact")
	east.produce(name, "a")
	west.link("create", name, "--from", east.kafka, "--topic", name+"*")
	west.awaitFollowing(name, name, table)
	west.awaitValues(name, "a")
	west.link("failover", name, "--yes")
	contains(t, west.troupe("topic", "alter", name, "--set", "cleanup.policy=compact", "--accept-loss"), "altered")
	contains(t, west.linkFails("resume", name), "history is compacted only here", "--yes")
	west.commit("history-reader", name, 1)
	contains(t, west.link("resume", name, "--yes"), "history is compacted only here", "history,0,1")
	if forks := west.status(name).Forks; len(forks) != 1 || forks[0].Topic != name || forks[0].From != nil {
		t.Errorf("got the forks %+v, want one of %s without shared offsets", forks, name)
	}
	west.awaitValues(name, "a")
}
