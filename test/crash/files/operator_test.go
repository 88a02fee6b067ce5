//go:build e2e

package files

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/poll"
)

// operator starts a cluster with a spoiled file, and does only what the node tells it to.
type operator struct {
	*history
	*image
	t        *testing.T
	c        *cluster
	kind     kind
	fault    string
	followed string                 // the advice, once it was followed
	lost     map[string][]lostRange // what a repair has dropped, by topic
}

type lostRange struct {
	First      int64 `json:"first_offset"`
	Next       int64 `json:"next_offset"`
	EndMissing bool  `json:"end_missing"`
}

var advice = regexp.MustCompile("run `troupe log repair`|copy (/\\S+) to (/\\S+json)|delete (/\\S+) and start")

func (o *operator) recover() {
	n := o.c.nodes[0]
	o.c.start(o.t)
	poll.NoError(o.t, func() error {
		err := n.ready("scope=node")
		serves := err == nil
		if serves && len(o.c.nodes) > 1 { // a replica can't fetch a whole log while it is made the leader
			err = n.repaired()
		}
		if err == nil {
			err = o.checkTopics()
		}
		runs := n.Runs()
		log := n.Log()
		given := advice.FindStringSubmatch(log)
		switch {
		case strings.Contains(log, "assertion failed"):
			o.t.Fatalf("got a failed assertion:\n%s", log)
		case err == nil:
		case !runs && strings.Contains(log, "start the node again"):
			o.c.start(o.t)
		case given != nil && o.followed == "" && (!runs || serves && len(o.c.nodes) == 1 || strings.Contains(log, "can't be used")):
			n.stop(syscall.SIGTERM)
			o.follow(given)
			o.c.start(o.t)
		case !runs:
			o.t.Fatalf("got an exit after the advice %q, want a node that runs:\n%s", o.followed, log)
		}
		return err
	})
	o.t.Logf("advice: %q, lost: %v", o.followed, o.lost)
}

func (o *operator) follow(given []string) {
	o.followed = given[0]
	switch {
	case given[1] != "":
		text, err := os.ReadFile(given[1])
		must(o.t, err)
		must(o.t, os.WriteFile(given[2], text, 0o600))
	case given[3] != "":
		must(o.t, os.Remove(given[3]))
	default:
		o.repair()
	}
}

// repair repairs the first directory that fails `troupe log verify`.
func (o *operator) repair() {
	run := func(args ...string) ([]byte, error) {
		return exec.Command(o.c.binary, append([]string{"log"}, args...)...).CombinedOutput()
	}
	for _, dir := range o.c.nodes[0].dirs {
		if _, err := run("verify", dir); err == nil {
			continue
		}
		var repaired []struct {
			Log  string
			Lost []lostRange
		}
		out, err := run("repair", dir, "--apply", "--json")
		if err := errors.Join(err, json.Unmarshal(out, &repaired)); err != nil {
			o.t.Fatalf("log repair: %v: %s", err, out)
		}
		o.lost = map[string][]lostRange{}
		for _, r := range repaired {
			if len(r.Lost) == 0 {
				continue
			}
			topic := filepath.Dir(o.nameOf(r.Log))
			if !o.kind.hasRecords || len(o.c.nodes) > 1 || topic != filepath.Dir(o.kind.path) {
				o.t.Fatalf("log repair: got %s, want no record dropped", out)
			}
			o.lost[topic] = r.Lost
		}
		if out, err := run("verify", dir); err != nil {
			o.t.Fatalf("log verify after the repair: %v: %s", err, out)
		}
		return
	}
	o.t.Fatal("log verify: got exit code 0, want the corruption that the node reports")
}

// checkTopics returns the errors that clients get. A wrong result without an error fails the test.
func (o *operator) checkTopics() error {
	cl := o.c.client(o.t, kgo.DisableIdempotentWrite(), kgo.RecordRetries(1), kgo.RequestRetries(0))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(o.t.Context(), hangAfter)
	defer cancel()
	var errs []error
	for _, topic := range topics {
		err := lead(ctx, cl, topic)
		if err == nil {
			err = o.checkRecords(ctx, cl, topic)
		}
		if err == nil {
			err = cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte("probe"), Value: []byte("value")}).FirstErr()
		}
		if errors.Is(err, kerr.UnknownTopicOrPartition) && o.lost["metadata"] != nil { // its log must stay
			_, err = os.Stat(filepath.Join(o.c.root, o.find(o.image, kind{path: topic + "/manifest"})))
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", topic, err))
		}
	}
	return errors.Join(errs...)
}

func (o *operator) checkRecords(ctx context.Context, cl *kgo.Client, topic string) error {
	got, end, err := read(ctx, cl, topic, o.ids[topic])
	if err != nil {
		return err
	}
	delete(got, "probe")
	want, wantEnd := maps.Clone(o.want[topic]), o.ends[topic]
	for _, l := range o.lost[topic] {
		maps.DeleteFunc(want, func(_ string, at int64) bool { return at >= l.First && (at < l.Next || l.EndMissing) })
		if l.EndMissing {
			wantEnd = l.Next
		}
	}
	if dropped := len(o.want[topic]) - len(want); dropped > 1 && o.fault == "flipped" {
		o.t.Fatalf("%s: got %d records dropped, want only the one with the flipped bit", topic, dropped)
	}
	if !maps.Equal(got, want) || end < wantEnd {
		o.t.Fatalf("%s after the advice %q:\n got %v up to offset %d\nwant %v up to offset %d\n%s", topic, o.followed, got, end, want,
			wantEnd, o.c.nodes[0].Log())
	}
	return nil
}
