//go:build e2e

package links

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/poll"
)

func testPendingRecordsAreKept(t *testing.T, east, west *site) {
	const name, staging = "reminders", "reminders.delayed"
	east.create(name, 1, "troupe.delay.source="+staging)
	east.create(staging, 1, "troupe.delay.target="+name)
	contains(t, west.link("create", name, "--from", east.kafka, "--topic", name+"*", "--skip", "groups"), "troupe.delay.target="+name)
	west.awaitFollowing(name, name, staging)
	poll.NoError(t, func() error { return east.post("/events/"+name+"?delay_ms=86400000", "tomorrow") })
	contains(t, west.linkFails(reversing("switchover", name, east)...), "pending in the source's "+staging, "nothing was changed")
	contains(t, west.link(reversing("switchover", name, east, "--accept-loss")...), staging+" is without troupe.delay.target",
		"group configs (skipped)")
	west.awaitConfig(staging, "retention.ms", "-1")
}

func testGapIsReported(t *testing.T, east, west *site) {
	name := linkTopic("overtaken", east, west)
	west.awaitValues(name, "a")
	west.link("pause", name)
	east.produce(name, "b", "c", "d", "e")
	east.deleteBefore(name, 4)
	west.link("resume", name)
	west.awaitFollowing(name, name)
	east.deleteBefore(name, 5)
	contains(t, west.link(reversing("switchover", name, east)...), name+":0: the source has deleted", "before they were copied")
	starts, err := west.admin.ListStartOffsets(west.ctx(), name)
	check(t, errors.Join(err, equal("the start of the copy", starts[name][0].Offset, 5)))
}

func testOnlyCopiesAreDeleted(t *testing.T, east, west *site) {
	const timeout, ordering = "consumer.session.timeout.ms", "share.ordering"
	name := linkTopic("tidied", east, west)
	east.produce(name, "b")
	east.configureGroup("tidied-kept", map[string]string{timeout: "50000"})
	west.configureGroup("tidied-kept", map[string]string{ordering: "key"})
	for _, group := range []string{"tidied-deleted", "tidied-moved", "tidied-kept"} {
		east.commit(group, name, 1)
	}
	poll.NoError(t, func() error { return west.hasCommitted("tidied-kept", name, 1) })
	deleted, err := east.admin.DeleteGroups(east.ctx(), "tidied-deleted", "tidied-moved")
	check(t, errors.Join(err, deleted.Error()))
	east.commit("tidied-kept", name, 2)
	poll.NoError(t, func() error { return west.hasCommitted("tidied-kept", name, 2) }) // so no older offsets are on their way
	check(t, west.hasCommitted("tidied-deleted", name, 1))
	west.commit("tidied-moved", name, 2)
	west.commit("tidied-own", name, 1)
	east.configureGroup("tidied-kept", nil, timeout)

	contains(t, west.link(reversing("switchover", name, east)...), "group tidied-moved was used here")
	check(t, errors.Join(west.hasCommitted("tidied-deleted", name, 0), west.hasCommitted("tidied-moved", name, 2),
		west.hasCommitted("tidied-own", name, 1), equal("the configs", west.groupConfigs("tidied-kept"), object{ordering: "key"})))
}

func testForkStaysOutOfTheWay(t *testing.T, east, west *site) {
	const name = "matched"
	east.create(name, 1)
	east.produce(name, "a")
	west.link("create", name, "--from", east.kafka, "--topic", name+"*", "--exclude-group", "matched-excluded")
	west.awaitValues(name, "a")
	west.link("pause", name)
	east.produce(name, "lost")
	east.commit("matched-excluded", name, 2)
	west.link("failover", name, "--yes")
	lost := []string{`"matched-excluded" LOSES ITS OFFSETS`, "\nmatched,0,1\n"}
	contains(t, west.linkFails(reversing("failback", name, east)...), append(lost, "nothing was changed")...)
	for _, flags := range [][]string{{"--accept-loss", "--dry-run"}, {"--accept-loss"}} {
		contains(t, west.link(reversing("failback", name, east, flags...)...), lost...)
	}
	fork := east.status(name).Forks[0].Fork
	east.produce(fork, "later")
	for pattern, want := range map[string]string{"^" + name + ".*": "later", fork: "a"} {
		consumer := east.connect(kgo.ConsumerGroup(name+want), kgo.ConsumeRegex(), kgo.ConsumeTopics(pattern))
		var got []*kgo.Record
		for ctx := east.ctx(); len(got) == 0; check(t, ctx.Err()) {
			got = slices.DeleteFunc(consumer.PollFetches(ctx).Records(), func(r *kgo.Record) bool { return r.Topic != fork })
		}
		consumer.Close()
		check(t, equal("the fork's first record for "+pattern, string(got[0].Value), want))
	}
	east.awaitFollowing(name, name)
	east.link(reversing("switchover", name, west)...)
	west.awaitFollowing(name, name)
	check(t, equal("the number of the link's topics", len(west.status(name).Topics), 1))
	west.link(reversing("switchover", name, east, "--dry-run")...)
	east.deleteTopic(fork)
	west.link(reversing("switchover", name, east)...)
}

func TestFailbackRestoresNoAccess(t *testing.T) {
	p := startPair(t, 1, withAdmin...)
	east, west := visitSecurely(t, p.East), visitSecurely(t, p.West)
	east.create(orders, 1)
	east.produce(orders, slices.Repeat([]string{"a"}, 200)...)
	east.grant(reader("mallory"))
	for _, user := range []string{"ann", "bob", "mallory"} {
		east.setPassword(user, "old")
	}
	west.link("create", "dr", "--from", east.kafka, "--from-config", east.flags[1])
	west.awaitCopy(orders, east.site)
	west.awaitFollowing("dr", orders)
	west.reverse("switchover", east, "--dry-run") // which copies ACLs and users
	west.link("failover", "dr", "--yes")
	east.deleteBefore(orders, 1)
	east.revoke(reader("mallory"))
	east.deleteUser("mallory")
	east.setPassword("ann", "new")
	west.setPassword("bob", "new")
	west.grant(reader("bob"))

	for _, flags := range [][]string{{"--dry-run"}, nil} {
		contains(t, west.reverse("failback", east, flags...), `ACLs: allow "User:mallory"`, `users: "mallory" was deleted`,
			`users: "ann" was changed`, "has deleted, in orders:0")
	}
	east.awaitFollowing("dr", orders)
	const trimmed = "loses them after a switchover, in orders:0"
	contains(t, east.linkFails(reversing("switchover", "dr", west.site, "--source-config", west.flags[1], "--reverse-config",
		east.flags[1])...), trimmed, "nothing was changed")
	contains(t, east.reverse("switchover", west, "--accept-loss"), `users: "mallory" is not copied`, trimmed)
	for _, s := range []secureSite{east, west} {
		s.awaitReaders("bob")
		s.awaitLogin("bob", "new", true)
		s.awaitLogin("ann", "new", true)
		s.awaitLogin("mallory", "old", false)
	}
}

func TestImportThatCreatesNoTopicCopiesNoACL(t *testing.T) {
	p := startPair(t, 1, cluster.Set("authorizer.mode", "record"))
	old, here := visit(t, p.East), visit(t, p.West)
	old.create("a.b", 1)
	here.create("a_b", 1)
	denial := kadm.NewACLs().Deny("User:bob").DenyHosts("*").Topics("a_b").ResourcePatternType(kadm.ACLPatternLiteral).
		Operations(kadm.OpRead)
	_, err := old.admin.CreateACLs(old.ctx(), denial)
	check(t, err)
	contains(t, here.troupe("import", "--from", old.kafka, "--topic", "a.b"), "collides", "exit status")
	found, err := here.admin.DescribeACLs(here.ctx(), denial)
	check(t, err)
	check(t, equal("the number of copied ACLs", len(found[0].Described), 0))
}
