//go:build e2e

package defaults

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/manual"
	"github.com/troupe/troupe/test/poll"
)

var withKafka = flag.Bool("defaults.kafka", false, "also run the rows against three nodes of Apache Kafka")

// events has a function for each row, by the beginning of its first cell. It returns what has happened, in the words of the table.
var events = map[string]func(*testing.T, *cluster) string{
	"You create a topic":       createWithDefaults,
	"All machines lose power":  losePower,
	"The leader's disk":        corruptRecord,
	"A topic gets a partition": addPartition,
	"You misspell":             misspellConfig,
}

func TestREADMETellsWhatDefaultsDo(t *testing.T) {
	long.Test(t)
	t.Run("Troupe", func(t *testing.T) { checkColumn(t, 2, troupeNodes) })
	if *withKafka {
		t.Run("Kafka", func(t *testing.T) { checkColumn(t, 3, kafkaNodes) })
	}
}

func checkColumn(t *testing.T, column int, describe commands) {
	_, table, _ := strings.Cut(manual.Read(t, "README.md").Prose, "\n| what happens | Troupe | Kafka |\n| --- | --- | --- |\n")
	table, _, _ = strings.Cut(table, "\n\n")
	rows := regexp.MustCompile(`(?m)^\| (.*) \| (.*) \| (.*) \|$`).FindAllStringSubmatch(table, -1)
	if len(rows) != len(events) {
		t.Fatalf("got %d rows in the README's table of defaults, want %d", len(rows), len(events))
	}
	c := startCluster(t, describe)
	for _, row := range rows {
		t.Run(row[1], func(t *testing.T) {
			for beginning, event := range events {
				if strings.HasPrefix(row[1], beginning) {
					if got := event(t, c); got != row[column] {
						t.Errorf("got %q, want %q", got, row[column])
					}
					return
				}
			}
			t.Error("got no event for this row, want one")
		})
	}
}

func createWithDefaults(t *testing.T, c *cluster) string {
	replicas := len(c.create(t, "plain", -1).Replicas)
	if replicas == 1 {
		return "It has 1 replica."
	}
	return fmt.Sprintf("It has %d replicas.", replicas)
}

func losePower(t *testing.T, c *cluster) string {
	c.create(t, "power", nodes)
	out, err := exec.Command("sync", append([]string{"--file-system"}, c.dirs...)...).CombinedOutput() // only the record is recent
	if err != nil {
		t.Fatalf("sync: %v: %s", err, out)
	}
	c.produce(t, "power", 0, "acknowledged")
	c.cutPower(t)
	c.produce(t, "power", 0, "later")
	if string(franz.Poll(t, c.client(t, kgo.ConsumeTopics("power")), 1).Records()[0].Value) == "acknowledged" {
		return "The record is there."
	}
	return "The record is lost."
}

func corruptRecord(t *testing.T, c *cluster) string {
	const value = "a record that will be corrupt"
	c.create(t, "corrupt", nodes)
	c.produce(t, "corrupt", 0, value)
	poll.NoError(t, func() error {
		topics, err := kadm.NewClient(c.client(t)).ListTopics(t.Context(), "corrupt")
		if p := topics["corrupt"].Partitions[0]; err == nil && p.Leader > 0 {
			return overwrite(c.dirs[p.Leader-1], value)
		}
		return fmt.Errorf("got no leader: %w", err)
	})
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	fetches := c.client(t, kgo.ConsumeTopics("corrupt")).PollRecords(ctx, 1)
	switch err := fetches.Err(); {
	case err == nil && string(fetches.Records()[0].Value) == value:
		return "Consumers get the intact record."
	case err != nil && strings.Contains(err.Error(), "crc"):
		return "Consumers fail on its checksum."
	default:
		return fmt.Sprint(fetches.Records(), err)
	}
}

// overwrite changes the first byte of a text in the segments below a directory.
func overwrite(dir, text string) error {
	found := false
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasPrefix(d.Name(), "0000") {
			return err
		}
		data, err := os.ReadFile(path)
		at := bytes.Index(data, []byte(text))
		if at < 0 {
			return err
		}
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		found = true
		_, err = f.WriteAt([]byte("#"), int64(at))
		return errors.Join(err, f.Close())
	})
	return errors.Join(err, poll.Want(found, "got no segment with %q in %s", text, dir))
}

func addPartition(t *testing.T, c *cluster) string {
	c.create(t, "grown", nodes)
	c.produce(t, "grown", 0, "first")
	member := func(reset kgo.Offset) *kgo.Client {
		return c.client(t, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("grown"), kgo.ConsumeResetOffset(reset))
	}
	first := member(kgo.NewOffset().AtStart())
	if err := first.CommitRecords(t.Context(), franz.Poll(t, first, 1).Records()...); err != nil {
		t.Fatal(err)
	}
	first.Close()
	admin := kadm.NewClient(c.client(t))
	added, err := admin.CreatePartitions(t.Context(), 1, "grown")
	if err := errors.Join(err, added.Error()); err != nil {
		t.Fatal(err)
	}
	c.produce(t, "grown", 1, "early")
	ctx, read := context.WithCancel(t.Context())
	var got kgo.Fetches
	go func(next *kgo.Client) { got = next.PollRecords(ctx, 1); read() }(member(kgo.NewOffset().AtEnd()))
	poll.Until(t, "the group has read a record", func() bool { c.produce(t, "grown", 1, "late"); return ctx.Err() != nil })
	if err := got.Err(); err != nil {
		t.Fatal(err)
	}
	if string(got.Records()[0].Value) == "early" {
		return "The group reads its first records."
	}
	return "The group skips its first records."
}

func misspellConfig(t *testing.T, c *cluster) string {
	altered, err := kadm.NewClient(c.client(t)).AlterBrokerConfigs(t.Context(),
		[]kadm.AlterConfig{{Op: kadm.SetConfig, Name: "log.retention.sm", Value: new("-1")}})
	switch {
	case err != nil:
		return err.Error()
	case errors.Is(altered[0].Err, kerr.InvalidConfig):
		return "The change is rejected."
	case altered[0].Err == nil:
		return "The change succeeds, and has no effect."
	}
	return altered[0].Err.Error()
}
