package brokersim_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/troupe/troupe/test/brokersim"
	"github.com/troupe/troupe/test/long"
)

// TestControllerOutOfTouchWaits is what seed 16 found: a controller whose log had lost its majority, and not stepped down yet,
// proposed what was refused again and again, without a pause.
func TestControllerOutOfTouchWaits(t *testing.T) {
	for seed := range uint64(15) {
		c := brokersim.New(t, brokersim.Seed(seed), brokersim.Nodes(3))
		c.CreateTopic("orders", 3, 3)
		c.Run(3 * time.Second)
		leader := c.Leader("__cluster_metadata", 0)
		// The first is to be fenced five to six seconds later, and then the second has just gone, too.
		c.PowerLoss(leader%3 + 1)
		c.Run(3800*time.Millisecond + time.Duration(seed)*100*time.Millisecond)
		c.PowerLoss((leader+1)%3 + 1)
		c.Run(3 * time.Second)
		c.Check()
		c.Close()
	}
}

// TestAMoveIsKeptBeforeItIsReported is what seed 1015 found: a partition had moved to one node, which lost power when the others had
// deleted their replicas. That it had moved was not on its disk, so it waited for their votes for ever.
func TestAMoveIsKeptBeforeItIsReported(t *testing.T) {
	long.Test(t)
	for seed := range uint64(12) {
		c := brokersim.New(t, brokersim.Seed(seed), brokersim.Nodes(3))
		c.CreateTopic("orders", 1, 3)
		c.Produce("orders", 2)
		c.Run(3 * time.Second)
		c.Move("orders", 0, 1+int(seed)%3)
		c.Run(time.Second)
		for id := range 3 {
			c.PowerLoss(id + 1)
		}
		c.Check()
		c.Close()
	}
}

// With syncs of a tenth of a second or more, the two replicas that were left interrupted each other's elections for up to nine
// terms.
func TestOneElectionIsEnoughWithSlowDisks(t *testing.T) {
	long.Test(t)
	for _, sync := range []time.Duration{100 * time.Millisecond, 400 * time.Millisecond, 1500 * time.Millisecond} {
		for seed := range uint64(5) {
			c := brokersim.New(t, brokersim.Seed(seed), brokersim.Nodes(3))
			c.CreateTopic("orders", 1, 3)
			c.Produce("orders", 1)
			c.Run(3 * time.Second)
			leader, epoch := c.Leader("orders", 0), c.LeaderEpoch("orders", 0)
			slowDisks(c, sync)
			c.Run(2 * time.Second)
			c.Kill(leader)
			c.Run(8 * sync)
			if got, want := c.LeaderEpoch("orders", 0), epoch+1; got != want {
				t.Errorf("seed %d, syncs of %v: got leader epoch %d after eight syncs, want %d", seed, sync, got, want)
			}
			c.Check()
			c.Close()
		}
	}
}

func slowDisks(c *brokersim.Cluster, by time.Duration) {
	for id := range 3 {
		c.SlowDisk(id+1, by)
	}
}

// Each plan once broke a promise, which the file names. None does today.
func TestPlans(t *testing.T) {
	long.Test(t)
	files, err := filepath.Glob("testdata/plans/*.plan")
	if err != nil || len(files) == 0 {
		t.Fatalf("there are no plans: %v", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			p, err := brokersim.ParsePlan(string(text))
			if err != nil {
				t.Fatal(err)
			}
			o, err := brokersim.Play(p)
			if err != nil {
				t.Fatal(err)
			}
			if o.Broken != nil {
				t.Errorf("%v\n\nthe last of what happened:\n%s\n\nsee all of it with: go run ./cmd/troupe sim replay "+
					"test/brokersim/%s --trace", o.Broken, o.Trace.Last(60), file)
			}
		})
	}
}
