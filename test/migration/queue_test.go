//go:build e2e

package migration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const lastJob = 5

// startQueue creates the topic jobs, of which the share group workers has finished the first four records, two at a time.
func startQueue(t *testing.T, at string) {
	cl := client(t, at)
	if _, err := kadm.NewClient(cl).CreateTopic(t.Context(), 1, 1, nil, "jobs"); err != nil {
		t.Fatal(err)
	}
	troupe(t, at, "group alter workers --set share.auto.offset.reset=earliest --set share.record.lock.duration.ms=45000")
	for _, last := range []int64{1, 3, lastJob} {
		produce(t, cl, &kgo.Record{Topic: "jobs"}, &kgo.Record{Topic: "jobs"})
		if last < lastJob {
			acceptJobs(t, at, last)
		}
	}
}

// acceptJobs accepts the records up to an offset as a member of the group, and returns their offsets.
func acceptJobs(t *testing.T, at string, last int64) (offsets []int64) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	cl := client(t, at, kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"), kgo.FetchMaxWait(100*time.Millisecond))
	defer cl.Close()
	for !slices.Contains(offsets, last) {
		if cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { offsets = append(offsets, r.Offset) }); ctx.Err() != nil {
			t.Fatalf("got the offsets %v, want all up to %d", offsets, last)
		}
	}
	cl.MarkAcks(kgo.AckAccept)
	if err := cl.FlushAcks(ctx); err != nil {
		t.Fatal(err)
	}
	return offsets
}

// continueQueue checks that the group has its configs in a copy, and gets the records that it had not finished.
func continueQueue(t *testing.T, at, source string) {
	if got := troupe(t, at, "group configs workers --json"); !strings.Contains(got, "45000") {
		t.Errorf("got the configs %s, want the source's share.record.lock.duration.ms", got)
	}
	want := []string{"[4 5]"}
	if source == "Kafka" { // it stores its start offset one acknowledgement late
		want = append(want, "[3 4 5]", "[2 3 4 5]")
	}
	if got := fmt.Sprint(acceptJobs(t, at, lastJob)); !slices.Contains(want, got) {
		t.Errorf("the share group got the offsets %s, want one of %s", got, want)
	}
}
