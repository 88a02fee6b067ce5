package brokersim

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/test/long"
)

// A switchover deletes the copied offsets of groups that this list lacks, and backups and imports leave them out.
func TestListOfAllGroupsIsCompleteWhileCoordinatorsAreElected(t *testing.T) {
	long.Test(t)
	synctest.Test(t, func(t *testing.T) {
		const want = 20
		east, _ := newPair(t, 1)
		east.CreateTopic("orders", 1, 3)
		if err := east.During(func() error {
			client, err := east.connect(east.guests.machine)
			if err != nil {
				return err
			}
			defer client.Close()
			offsets := kadm.Offsets{"orders": {0: {Topic: "orders", LeaderEpoch: -1}}}
			for n := range want {
				commit := func() error { return kadm.NewClient(client).CommitAllOffsets(t.Context(), fmt.Sprint(n), offsets) }
				if err := persist(commit); err != nil {
					return err
				}
			}
			for id := 1; id <= 3; id++ {
				east.onSimulation(func() {
					east.Isolate(id)
					east.clock.AfterFunc(5*time.Second, east.Heal)
				})
				for end := time.Now().Add(8 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
					if got, err := kafkaclient.AllGroups(t.Context(), client); err == nil && len(got) != want {
						return fmt.Errorf("node %d is isolated: got %d groups without an error, want %d", id, len(got), want)
					}
				}
			}
			return persist(func() error { _, err := kafkaclient.AllGroups(t.Context(), client); return err })
		}); err != nil {
			t.Fatal(err)
		}
	})
}
