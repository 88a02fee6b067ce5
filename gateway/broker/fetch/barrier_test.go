package fetch

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
)

// The log has one record that is synced and one that is only acknowledged. Another one is always on its way.
func TestReadOfTheEndWaitsForAcknowledgedRecords(t *testing.T) {
	for name, tt := range map[string]struct {
		q    Request
		want string
	}{
		"the end offset":          {Request{Start: model.Start{From: model.FromLatest}}, "2 [] 2"},
		"a poll":                  {Request{Start: at(0), MaxBytes: 1000}, "0 [0 1] 2"},
		"from the start":          {Request{Start: model.Start{From: model.FromEarliest}, MaxBytes: 1000, Wait: time.Second}, "0 [0 1] 2"},
		"a long poll, never held": {Request{Start: at(0), MaxBytes: 1000, Wait: time.Second}, "0 [0] 1"},
	} {
		onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
			c.append(1, 0)
			c.change(func() { c.unsynced = 1 })
			result, _ := begin(r, ann, tt.q)
			c.append(1, 0)
			synctest.Wait()
			if len(result) == 0 {
				t.Fatalf("%s: got no result after the sync, want %s", name, tt.want)
			}
			if got := describe(<-result); got != tt.want {
				t.Errorf("%s: got %s, want %s", name, got, tt.want)
			}
		})
	}
}

func TestStalledSyncLeavesTheSyncedRecordsReadable(t *testing.T) {
	onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
		c.append(1, 0)
		c.change(func() { c.unsynced = 1 })
		result, _ := begin(r, ann, Request{Start: at(0), MaxBytes: 1000})
		if got, want := describe(<-result), "0 [0] 1"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestReadFromLatestGetsTheRecordsThatCameWhileItWaitedForASync(t *testing.T) {
	onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
		c.change(func() { c.unsynced = 1 })
		result, _ := begin(r, ann, Request{Start: model.Start{From: model.FromLatest}, MaxBytes: 1000, Wait: time.Minute})
		var waiters []msg.Waiter
		c.change(func() { waiters, c.waiters, c.unsynced = c.waiters, nil, 0 })
		c.append(1, 0)
		c.change(func() { c.waiters = waiters })
		c.append(1, 0) // the same sync shows both
		if got, want := describe(<-result), "1 [1] 2"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}
