package main

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/scratch"
)

// remedies returns what the first group of a pattern matches in the output of a command, at least once.
func (c *pointCluster) remedies(line, pattern string, wanted ...string) (found []string) {
	c.Helper()
	got := c.run(line)
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(got, -1) {
		found = append(found, match[1])
	}
	for _, want := range wanted {
		if !strings.Contains(got, want) {
			c.Errorf("%s: got %s, want %q", line, got, want)
		}
	}
	if found == nil {
		c.Fatalf("%s: got %s, want %s", line, got, pattern)
	}
	return found
}

// recordLog returns a function that reads what the node logs from its next start on.
func (c *pointCluster) recordLog() func() string {
	log, err := os.Create(filepath.Join(scratch.Dir(c.T), "log"))
	c.must(err)
	c.Cleanup(func() { log.Close() })
	c.options.Log = zerolog.New(log)
	return func() string {
		text, err := os.ReadFile(log.Name())
		c.must(err)
		return string(text)
	}
}

func TestConsumersPassTheGapsOfARestoredTieredTopic(t *testing.T) {
	long.Test(t)
	c := newOrders(t)
	c.expect("topic create events -p 2 --set remote.storage.enable=true")
	c.expect("produce events -p 1 < whole")
	for _, value := range []string{"a", "missing-1", "missing-2", "b", "missing-3", "c", "flipped", "d"} {
		c.expect("produce events -p 0 < " + value)
		c.expect("cluster backup")
	}
	c.spoil("missing-", "")
	c.expect("storage points --verify", "offsets 1 to 2", "offsets 4 to 4", "exit 1")

	restored := restoredFrom(t, c.store)
	restored.expectFailedStart("--restore-skip=events")
	restored.options.RestoreAllowGaps = true
	c.must(restored.start())
	restored.expect("consume events -p 0 --until-end", "^a\nb\nc\nflipped\nd\n$")
	c.must(c.node.Stop(t.Context()))

	c = restored
	c.spoil("flipped", "flopped")
	c.expect("storage restore events --as rest", "--allow-gaps", "--accept-loss", "exit 1")
	flags := c.remedies("storage restore events --as rest --accept-loss", `again with (--at .*)`, "offsets 1 to 2", "offsets 4 to 4")
	c.expect("topic delete rest")
	c.expect("storage restore events --as rest "+flags[0], "the offsets 1 to 2", "the offsets 4 to 4", "the offsets 6 to 6")
	c.expect("consume rest -p 0 --until-end", "^a\nb\nc\nd\n$")
	c.expect("consume rest -p 1 --until-end", "^whole\n$")
	c.expect("topic describe rest", "remote.storage.enable")
	c.expect("log verify")
}

func TestTieredObjectWithACorruptFooterIsRestoredWithoutALoss(t *testing.T) {
	c := fromStoredPoint(t)
	c.must(c.start())
	c.spoil("TRO1", "TRO?")
	got := c.run("storage restore history --as rest --allow-gaps")
	if !strings.Contains(got, "restored rest") || strings.Contains(got, "lost") {
		t.Errorf("got %s, want a restore that names no loss", got)
	}
	c.expectRestored("rest")
}

func TestCorruptBlockIsTheOnlyGapInItsObject(t *testing.T) {
	c := newOrders(t)
	producer, filler := c.connect(), strings.Repeat("x", 600<<10) // so that each record is a block
	for _, value := range []string{"first", "flipped", "third", "flapped", "last"} {
		c.must(c.send(producer, value+filler))
	}
	c.expect("cluster backup")
	c.spoil("flipped", "flopped")
	c.spoil("flapped", "flopped")
	c.expect("storage restore orders --as rest --allow-gaps", "the offsets 1 to 1", "the offsets 3 to 3")
	c.expect("consume rest --until-end --format %o,", "^0,2,4,$")
}

func TestGapWithinATransactionKeepsItsOutcome(t *testing.T) {
	long.Test(t)
	c := newOrders(t)
	shop := c.connect(kgo.TransactionalID("shop"), kgo.TransactionTimeout(10*time.Minute))
	filler := strings.Repeat("x", 600<<10) // so that each record is a block
	for _, outcome := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		c.must(shop.BeginTransaction())
		for _, value := range []string{"first", "flipped", "flipped", "last"} {
			c.must(c.send(shop, value+filler))
		}
		c.must(shop.EndTransaction(t.Context(), outcome))
	}
	// This gap has the abort, between records of the same producer.
	c.must(errors.Join(shop.BeginTransaction(), c.send(shop, "aborted"+filler), c.send(shop, "flipped"+filler),
		shop.EndTransaction(t.Context(), kgo.TryAbort), shop.BeginTransaction(), c.send(shop, "flipped"+filler),
		c.send(shop, "committed"+filler), shop.EndTransaction(t.Context(), kgo.TryCommit)))
	c.expect("cluster backup")
	for range 6 {
		c.spoil("flipped", "flopped")
	}
	hidden := c.remedies("storage restore orders --as rest --allow-gaps", `hides intact records among the offsets (\d+ to \d+)`)
	if got, want := strings.Join(hidden, ", "), "10 to 10"; got != want {
		t.Errorf("got the hidden offsets %s, want %s", got, want)
	}
	c.expect("consume rest --read-committed --until-end --format %o,", "^0,3,14,$")
	c.expect("consume rest --read-committed=false --until-end --format %o,", "^0,3,5,8,10,14,$")
	c.expect("log verify")
}

func TestRemediesOfAFailedRestoreSalvageTheTieredTopicThatItCreated(t *testing.T) {
	long.Test(t)
	c := newOrders(t)
	c.expect("topic create events -p 1 --set remote.storage.enable=true")
	c.expect("group reset billing --topic orders --to 0 --execute")
	for _, value := range []string{"a", "missing", "b"} {
		c.expect("produce events < " + value)
		c.expect("cluster backup")
	}
	c.spoil("billing", "bulling") // the groups' topic comes last
	same := restoredFrom(t, c.store)
	same.expectFailedStart("--restore-allow-gaps")
	c.spoil("missing", "")
	same.expectFailedStart("--restore-allow-gaps and empty data directories")

	logged := same.recordLog()
	same.options.RestoreAllowGaps = true
	c.must(same.start())
	command := regexp.MustCompile("consumers will stop there.*`troupe (storage restore events .*) NAME`").FindStringSubmatch(logged())
	if command == nil {
		t.Fatalf("got the log %s, want it to say that consumers will stop, with a command", logged())
	}
	same.expect(command[1] + " rest")
	same.expect("consume rest --until-end", "^a\nb\n$")

	empty := restoredFrom(t, c.store)
	logged = empty.recordLog()
	empty.options.RestoreAllowGaps = true
	c.must(empty.start())
	empty.expect("consume events --until-end", "^a\nb\n$")
	if got := logged(); strings.Contains(got, "consumers will stop") {
		t.Errorf("got the log %s, want no consumers that stop", got)
	}
}

func TestHintsOfARestoreBringBackGroupsAndDeadLetters(t *testing.T) {
	c := newOrders(t)
	for _, line := range []string{"topic create dlq.mailer -p 1 --set errors.deadletterqueue.group.enable=true",
		"produce dlq.mailer < letter",
		"produce orders < a\nb", "group reset mailer --share --topic orders --to 1 --execute",
		"group alter mailer --set errors.deadletterqueue.topic.name=dlq.mailer", "cluster backup",
		"group alter mailer --unset errors.deadletterqueue.topic.name", "topic delete dlq.mailer"} {
		c.expect(line)
	}
	const line = "storage restore orders --as before "
	flags := c.remedies(line, `delete the new topic before, and repeat this command with (.*)`)
	c.expect("topic delete before")
	for _, command := range c.remedies(line+flags[0], "\n.*  `troupe (.*)`") {
		c.expect(command)
	}
	c.expect("consume dlq.mailer --until-end", "^letter\n$")
	c.expect("group configs mailer", "errors.deadletterqueue.topic.name")
}

func TestRestoreSaysWhyItLeavesOutTheGroups(t *testing.T) {
	c := newOrders(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	listener := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if strings.Contains(q.URL.Path, "interrupted") {
			interrupt()
		}
		w.WriteHeader(http.StatusBadRequest)
	}))
	defer listener.Close()
	var got strings.Builder
	s := cli.Shell{Out: &got, Err: &got, Lookup: func(string) (string, bool) { return "", false }}
	code := run(ctx, s, []string{"storage", "restore", "interrupted", "--groups", "-b", c.node.KafkaAddr(), "--operator", listener.URL})
	if want := "without its groups"; code != 1 || !strings.Contains(got.String(), want) {
		t.Errorf("got exit code %d and %s, want 1 and %q", code, &got, want)
	}
}

func TestRestoredTopicGetsItsGroupsOnRequest(t *testing.T) {
	c := newOrders(t)
	for _, line := range []string{"produce orders < a\nb\nc", "group reset billing --topic orders --to 2 --execute",
		"group reset mailer --share --topic orders --to 1 --execute", "group alter mailer --set share.auto.offset.reset=earliest",
		"group reset busy --topic orders --to 1 --execute", "cluster backup", "group reset billing --topic orders --to 3 --execute",
		"topic delete orders", "group alter mailer --unset share.auto.offset.reset", "topic create other -p 1", "produce other < x"} {
		c.expect(line)
	}
	c.expect("storage restore orders", "delete the new topic orders, and repeat this command with --at ")
	c.expect("storage restore orders --groups", "no groups were restored", "exit 1")
	c.expect("topic delete orders")

	member := c.connect(kgo.ConsumerGroup("busy"), kgo.ConsumeTopics("other"), kgo.FetchMaxWait(50*time.Millisecond))
	c.must(member.PollRecords(t.Context(), 1).Err())
	commands := c.remedies("storage restore orders --groups", "`troupe (group reset .*)`", "restored orders", `restored group "billing"`,
		`restored group "mailer"`, "group busy, which must have no members", "exit 1")
	c.expect("consume orders --group billing --count 1", "^c\n")
	c.expect("group configs mailer", "earliest")
	worker := c.connect(kgo.ShareGroup("mailer"), kgo.ConsumeTopics("orders"), kgo.FetchMaxWait(50*time.Millisecond))
	if got := worker.PollFetches(t.Context()).Records(); len(got) == 0 || got[0].Offset != 1 {
		t.Errorf("got the jobs %v, want those from offset 1 on", got)
	}

	c.must(member.LeaveGroupContext(t.Context()))
	for _, command := range commands {
		c.expect(command)
	}
	c.expect("consume orders --group busy --count 1", "^b\n")
}

func TestErrorsOfARestoreNameTheTopicAndFlagsThatGetPast(t *testing.T) {
	long.Test(t)
	c := newOrders(t)
	for _, line := range []string{"produce orders < a", "group reset billing --topic orders --to 1 --execute",
		"topic create _schemas -p 1 --set cleanup.policy=compact", "topic create spoiled -p 1", "produce spoiled < flipped",
		"bounds set few. min.insync.replicas=1..1", "topic alter orders --set min.insync.replicas=2"} {
		c.expect(line)
	}
	c.must(c.connect().ProduceSync(t.Context(), &kgo.Record{Topic: "_schemas", Key: []byte("k"), Value: []byte("flipped")}).FirstErr())
	c.expect("cluster backup")
	c.spoil("flipped", "flopped")
	c.spoil("billing", "bulling")
	for _, one := range []struct{ failing, topic, named, getsPast string }{
		{"orders --as a --at 2001-01-01T00:00:00Z", "a", "--at POINT", "--at 2100-01-01T00:00:00Z"},
		{"orders --as b --set cleanup.policy=no", "b", "--set KEY=VALUE", "--set cleanup.policy=delete"},
		{"orders --as few.c", "few.c", "--set KEY=VALUE; choose another name with --as", "--set min.insync.replicas=1"},
		{"orders --as d --groups", "__consumer_offsets", "--allow-gaps, or leave out --groups", "--allow-gaps"},
		{"spoiled --as e", "e", "--allow-gaps", "--allow-gaps"},
	} {
		c.expect("storage restore "+one.failing, "topic "+one.topic+":", one.named, "exit 1")
		flag := strings.Fields(one.getsPast)[0]
		c.expect("storage restore " + regexp.MustCompile(flag+` \S+`).ReplaceAllString(one.failing, "") + " " + one.getsPast)
	}

	restored := restoredFrom(t, c.store)
	for _, topic := range []string{"_schemas", "spoiled", "__consumer_offsets"} {
		skip := append(restored.options.RestoreSkip, topic)
		want := regexp.MustCompile("topic " + topic + ": .*--restore-allow-gaps.*--restore-skip=" + strings.Join(skip, ","))
		if err := restored.start(); err == nil || !want.MatchString(err.Error()) {
			t.Fatalf("got %v, want %s", err, want)
		}
		restored.options.RestoreSkip = skip
	}
	c.must(restored.start())
	restored.expect("consume orders --until-end", "^a\n$")
}

func TestRestoresWarnOnlyOfUnreadObjects(t *testing.T) {
	c := newOrders(t)
	c.expect("topic create events -p 1 --set remote.storage.enable=true")
	c.expect("topic create table -p 1 --set cleanup.policy=compact")
	c.expect("produce events < a")
	c.expect("produce table --key k < a")
	c.expect("cluster backup")
	const unread = "--verify-records"
	for line, warns := range map[string]bool{
		"storage restore events --as a":                                   true,
		"storage restore events --as b --allow-gaps":                      false,
		"storage restore events --as c --set remote.storage.enable=false": false,
		"storage restore table --as d":                                    false,
	} {
		if got := c.run(line); strings.Contains(got, unread) != warns || !strings.Contains(got, "restored") {
			t.Errorf("%s: got %s, want a restore with %q: %t", line, got, unread, warns)
		}
	}
	for _, skipped := range [][]string{nil, {"events"}} {
		restored := restoredFrom(t, c.store)
		restored.options.RestoreSkip = skipped
		log := restored.recordLog()
		restored.must(restored.start())
		if got, want := strings.Contains(log(), unread), skipped == nil; got != want {
			t.Errorf("without the topics %v: got %s, want %q in it: %t", skipped, log(), unread, want)
		}
	}
}
