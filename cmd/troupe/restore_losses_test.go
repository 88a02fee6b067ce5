package main

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/scratch"
)

// startedWith returns a running node with static configs, whose retention deletes nothing during a test.
func startedWith(t *testing.T, static map[string]string) *pointCluster {
	c := newPointCluster(t, scratch.Dir(t))
	c.options.Static["log.retention.check.interval.ms"] = "3600000"
	maps.Copy(c.options.Static, static)
	c.must(c.start())
	return c
}

func (c *pointCluster) backUpTopic(topic string) (dir string) {
	c.Helper()
	dir = filepath.Join(scratch.Dir(c.T), "backup")
	c.expect("topic backup " + topic + " --to " + dir)
	return dir
}

// forget removes members from the description of a backup, as earlier releases and users with few permissions leave them out.
func (c *pointCluster) forget(dir string, members ...string) {
	path := filepath.Join(dir, "backup.json")
	text, err := os.ReadFile(path)
	c.must(err)
	var index struct{ Backup map[string]json.RawMessage }
	c.must(json.Unmarshal(text, &index))
	for _, name := range members {
		delete(index.Backup, name)
	}
	text, err = json.Marshal(index.Backup)
	c.must(err)
	sum := crc32.Checksum(text, crc32.MakeTable(crc32.Castagnoli))
	c.must(os.WriteFile(path, fmt.Appendf(nil, `{"version":1,"crc32c":%d,"backup":%s}`, sum, text), 0o600))
}

// expectConfigs checks all configs that are set for a topic.
func (c *pointCluster) expectConfigs(topic string, want map[string]string) {
	c.Helper()
	var saved struct{ Configs map[string]string }
	c.must(json.Unmarshal([]byte(strings.Trim(c.run("topic backup --json "+topic+" --to "+scratch.Dir(c.T)), "^$")), &saved))
	if !maps.Equal(saved.Configs, want) {
		c.Errorf("%s: got the configs %v, want %v", topic, saved.Configs, want)
	}
}

func TestRestoresLiftARetentionThatWouldDeleteTheirRecords(t *testing.T) {
	t.Parallel()
	c := startedWith(t, nil)
	c.expect("topic create orders -p 1 --set retention.bytes=10")
	c.must(c.connect().ProduceSync(t.Context(), &kgo.Record{Value: []byte("old"), Timestamp: time.Now().AddDate(0, 0, -10)}).FirstErr())
	c.expect("produce fresh < new")
	c.expect("cluster backup")
	for name, restore := range map[string]string{"a": "topic restore " + c.backUpTopic("orders"), "b": "storage restore orders"} {
		c.expect(restore+" --as "+name, "gets retention.ms=-1", "gets retention.bytes=-1")
		c.expectConfigs(name, map[string]string{"retention.ms": "-1", "retention.bytes": "-1"})
		c.expect(restore + " --as chosen-" + name + " --set retention.ms=1000")
		c.expectConfigs("chosen-"+name, map[string]string{"retention.ms": "1000", "retention.bytes": "-1"})
	}
	c.expect("topic restore " + c.backUpTopic("fresh") + " --as unchanged")
	c.expectConfigs("unchanged", nil)
}

func TestRestoresLiftARetentionOnlyWithinItsMargin(t *testing.T) {
	t.Parallel()
	c := startedWith(t, nil)
	topics := map[string]struct {
		retention, age time.Duration
		want           string
	}{"long-due": {240 * time.Hour, 217 * time.Hour, "-1"}, "long-kept": {240 * time.Hour, 215 * time.Hour, "864000000"},
		"short-due": {time.Hour, 40 * time.Minute, "-1"}, "short-kept": {time.Hour, 10 * time.Minute, "3600000"}}
	for name, topic := range topics {
		c.expect(fmt.Sprintf("topic create %s -p 1 --set retention.ms=%d", name, topic.retention.Milliseconds()))
		c.must(c.connect().ProduceSync(t.Context(), &kgo.Record{Topic: name, Timestamp: time.Now().Add(-topic.age)}).FirstErr())
	}
	c.expect("cluster backup")
	for name, topic := range topics {
		for prefix, restore := range map[string]string{"a-": "topic restore " + c.backUpTopic(name), "b-": "storage restore " + name} {
			c.expect(restore + " --as " + prefix + name)
			c.expectConfigs(prefix+name, map[string]string{"retention.ms": topic.want})
		}
	}
}

func TestRetentionIsLiftedIfTheOriginalMayHaveBeenCompacted(t *testing.T) {
	t.Parallel()
	c := startedWith(t, map[string]string{"log.cleanup.policy": "compact"})
	c.expect("topic create table -p 1 --set retention.ms=1d --set retention.bytes=1000000")
	c.expect("produce table --key k < v")
	dir := c.backUpTopic("table")
	c.forget(dir, "inherited_configs")
	c.expect("topic restore "+dir+" --as unknown", "gets cleanup.policy=delete", "gets retention.ms=-1", "value of 86400000")
	c.expectConfigs("unknown", map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"})
	c.expect("topic restore " + dir + " --as chosen --set cleanup.policy=delete")
	c.expectConfigs("chosen", map[string]string{"cleanup.policy": "delete", "retention.ms": "86400000", "retention.bytes": "1000000"})
}

func TestRestoredTopicKeepsTheDefaultsOfItsOriginal(t *testing.T) {
	t.Parallel()
	original := startedWith(t, map[string]string{"log.cleanup.policy": "compact", "message.max.bytes": "5000000", "log.roll.ms": "60000"})
	other := startedWith(t, map[string]string{"log.retention.ms": "3600000", "log.retention.bytes": "1000000"})
	original.expect("produce table --key k < v")
	dir := original.backUpTopic("table")
	other.expect("bounds set table segment.ms=1h..")
	other.expect("topic restore "+dir, `without segment.ms="60000"`, "restored table")
	other.expectConfigs("table", map[string]string{"cleanup.policy": "compact", "max.message.bytes": "5000000",
		"retention.ms": "604800000", "retention.bytes": "-1"})

	original.forget(dir, "inherited_configs")
	other.expect("bounds set shop. retention.ms=1m..30d")
	other.expect("topic restore "+dir+" --as shop.table", "since the backup names none")
	other.expectConfigs("shop.table", map[string]string{"retention.ms": "2592000000", "retention.bytes": "-1"})
	original.expect("topic restore " + dir + " --as unknown")
	original.expectConfigs("unknown", map[string]string{"cleanup.policy": "delete", "retention.ms": "-1"})

	original.expect("cluster backup")
	original.expect("cluster config --set log.cleanup.policy=delete --set log.retention.ms=3600000 --set message.max.bytes=2000000 " +
		"--set log.roll.ms=7200000 --accept-loss")
	original.expect("bounds set before segment.ms=1h..")
	original.expect("storage restore table --as before", `without segment.ms="60000"`)
	original.expectConfigs("before", map[string]string{"cleanup.policy": "compact", "retention.ms": "604800000",
		"max.message.bytes": "5000000"})
}

func TestForkOfARestoredTopicsPastNeedsAConfirmation(t *testing.T) {
	t.Parallel()
	c := startedWith(t, nil)
	c.expect("topic create orders -p 1")
	writeHistory(t, c.node.KafkaAddr(), "orders")
	listing(t, c.node.KafkaAddr(), "orders") // which waits for the last marker
	c.expect("topic restore " + c.backUpTopic("orders") + " --as restored")
	c.expect("produce restored < later")
	c.expect("topic fork restored forked")
	c.expect("topic create table -p 1 --set cleanup.policy=compact")
	c.expect("produce table --key k < " + strings.Repeat("v\n", 9))
	c.expect("cluster backup")
	c.expect("storage restore restored --as again")
	c.expect("storage restore table --as uncompacted --set cleanup.policy=delete")
	for _, topic := range []string{"restored", "forked", "again", "uncompacted"} {
		fork := fmt.Sprintf("topic fork %s %[1]s-then --at ", topic)
		c.expect(fork+"7 --dry-run", "--accept-loss", "exit 1")
		c.expect(fork+"7", "up to offset 9", "--accept-loss", "exit 1")
		c.expect(fork+"9 --dry-run", "^"+topic+"-then can be created")
		c.expect(fork+"7 --accept-loss", "part of a transaction", "created "+topic+"-then")
	}
	c.expect("topic fork orders original-then --at 7")
}

func TestForkAndBackupOfAnUnfinishedCopyNeedAConfirmation(t *testing.T) {
	t.Parallel()
	c := startedWith(t, nil)
	c.expect("topic create copy -p 1 --set accept.stored.batches=true --set import.source=other")
	for _, command := range []string{"topic fork copy forked", "topic backup copy --to " + scratch.Dir(t)} {
		c.expect(command, "still copies", "--accept-loss", "exit 1")
		c.expect(command + " --accept-loss")
	}
}

func TestForkAndBackupOfAStagingTopicKeepItsPendingRecords(t *testing.T) {
	t.Parallel()
	c := startedWith(t, nil)
	c.expect("queue create jobs")
	c.expect("topic fork jobs.delayed forked")
	c.expect("topic restore " + c.backUpTopic("jobs.delayed") + " --as restored")
	c.expect("topic fork jobs.delayed chosen --set retention.ms=1000")
	for topic, want := range map[string]string{"forked": "-1", "restored": "-1", "chosen": "1000"} {
		if got := c.run("topic describe " + topic); !regexp.MustCompile(`retention.ms\W+` + want + `\b`).MatchString(got) {
			t.Errorf("topic %s: got %s, want retention.ms=%s", topic, got, want)
		}
	}
}

func TestRestoreNeverLetsRecordsDecodeWithOtherSchemasUnconfirmed(t *testing.T) {
	t.Parallel()
	shop, hr := startedWith(t, nil), startedWith(t, nil)
	shop.expect(registerCommand(t, "orders", "price"), "with id 1\n")
	shop.expect(`produce orders --schema latest < {"price":7}`)
	hr.expect(registerCommand(t, "people", "age"), "with id 1\n")
	orders, own, foreign := shop.backUpTopic("orders"), shop.backUpTopic("_schemas"), hr.backUpTopic("_schemas")

	hr.expect("topic restore "+orders+" --skip-schemas", "other schemas under the id 1", "--accept-loss", "exit 1")
	hr.expect("topic restore "+orders+" --as a --accept-loss", "the schemas are not restored", "restored a")
	shop.forget(orders, "schemas")
	hr.expect("topic restore "+orders, "lacks the schemas", "--accept-loss", "exit 1")
	hr.expect("topic restore "+orders+" --accept-loss", "restored orders")
	shop.expect("topic restore "+orders+" --as same", "restored same")
	empty := startedWith(t, nil)
	empty.expect("topic restore "+orders, "gives such an id to another schema", "--skip-schemas", "exit 1")
	empty.expect("topic restore "+orders+" --skip-schemas", "restored orders")

	deleteRegistry := func() {
		shop.expect("topic alter _schemas --set deletion.protection=false")
		shop.expect("topic delete _schemas --accept-loss")
	}
	deleteRegistry()
	shop.expect("topic restore "+foreign, "topics such as orders may decode wrongly", "--accept-loss", "exit 1")
	shop.expect("topic restore "+own, "restored _schemas")
	shop.await("consume orders --decode --until-end", `"price"`)
	deleteRegistry()
	shop.expect("topic restore "+foreign+" --accept-loss", "restored _schemas")
}

func TestBackupOfATopicWithSchemasInAContextNeverDecodesWronglyUnconfirmed(t *testing.T) {
	t.Parallel()
	shop, hr, empty := startedWith(t, nil), startedWith(t, nil), startedWith(t, nil)
	shop.expect(registerCommand(t, "orders", "price"), "with id 1\n")
	shop.expect(`produce orders --schema latest < {"price":7}`)
	hr.expect(registerCommand(t, "people", "age"), "with id 1\n")
	hr.expect("topic restore " + shop.backUpTopic("orders") + " --schema-context old")
	orders := hr.backUpTopic("orders")
	hr.expect("topic restore "+orders+" --as renamed", "/contexts/.old", "restored renamed")

	renamed := hr.backUpTopic("renamed")
	hr.expect("topic restore "+renamed+" --as same", "restored same")
	empty.expect("topic restore "+renamed, "may have the wrong ones", "--accept-loss", "--skip-schemas", "exit 1")
	empty.expect("topic restore "+renamed+" --accept-loss --skip-schemas", "restored renamed")
	empty.expect("topic restore "+orders, "restored orders")
	empty.await("consume orders --decode --until-end", `"price"`)
}

func TestRestoreWithoutPermissionsOnTheRegistryNeedsAConfirmation(t *testing.T) {
	t.Parallel()
	shop := startedWith(t, nil)
	shop.expect(registerCommand(t, "orders", "price"))
	shop.expect(`produce orders --schema latest < {"price":7}`)
	orders, registry := shop.backUpTopic("orders"), shop.backUpTopic("_schemas")
	kafka, http, _ := nodetest.Serve(t, func(o *node.Options) {
		o.Kafka = []node.Listener{{Name: "SASL_PLAINTEXT", Bind: "127.0.0.1:0"}}
		o.Static["sasl.jaas.config"] = `PlainLoginModule required user_admin="pw" user_creator="pw";`
		o.Static["super.users"] = "User:admin"
	})
	as := func(user, line string) string {
		login := savedAs(t, "client.properties", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"+
			`sasl.jaas.config=PlainLoginModule required username="`+user+`" password="pw";`)
		return runShell(t, map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": http, "TROUPE_CLIENT_CONFIG": login}, "",
			strings.Fields(line)...)
	}
	for _, backup := range [][2]string{{"orders", orders}, {"_schemas", registry}} {
		topic, dir := backup[0], backup[1]
		expectParts(t, as("admin", "acl add creator create --topic "+topic), "not exit")
		expectParts(t, as("creator", "topic restore "+dir), "nothing was created", "--accept-loss", "exit 1")
		expectParts(t, as("creator", "topic restore "+dir+" --accept-loss"), "restored "+topic, "not exit")
	}
}

func TestForkOfAnImportedTopicNeedsAConfirmationOnlyBeforeItsEnd(t *testing.T) {
	long.Test(t)
	t.Parallel()
	source, c := startedWith(t, nil), startedWith(t, nil)
	source.expect("produce orders < a\nb")
	c.expect("import --finish --topic orders --from " + source.node.KafkaAddr())
	c.expect("produce orders < c\nd")
	c.expect("topic fork orders before --at 1", "up to offset 2", "--accept-loss", "exit 1")
	c.expect("topic fork orders after --at 3", "^created after")
}
