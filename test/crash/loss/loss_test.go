//go:build e2e

package loss

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/wal"
)

// rounds is how often each test pulls the plug.
func rounds() int {
	if n, err := strconv.Atoi(os.Getenv("TROUPE_LOSS_ROUNDS")); err == nil {
		return n
	}
	return 3
}

// crashes is a series of crashes of one node under load.
type crashes struct {
	t     *testing.T
	node  *process.Node
	work  *traffic.Traffic
	seed  uint64
	rand  *rand.Rand
	round int
}

func newCrashes(t *testing.T, n *process.Node) *crashes {
	t.Helper()
	c := &crashes{t: t, node: n, work: traffic.New(n.Bootstrap), seed: rand.Uint64()}
	c.rand = rand.New(rand.NewPCG(c.seed, 0))
	if err := c.work.Create(t.Context(), 4, 1); err != nil {
		t.Fatal(err)
	}
	return c
}

// kill kills the node while producers write, some time after meanwhile has returned.
func (c *crashes) kill(meanwhile func()) {
	c.t.Helper()
	ctx, cancel := context.WithCancel(c.t.Context())
	defer cancel()
	done, round := make(chan error, 1), c.round
	c.round++
	go func() { done <- c.work.Run(ctx, round) }()
	c.awaitRecords()
	meanwhile()
	time.Sleep(time.Duration(c.rand.IntN(300)) * time.Millisecond) // the moment of the kill varies
	c.node.Kill()
	cancel()
	if err := <-done; err != nil {
		c.t.Fatal(err)
	}
}

func (c *crashes) awaitRecords() {
	c.t.Helper()
	want := c.work.Count() + 100
	poll.Until(c.t, "100 more records are acknowledged", func() bool { return c.work.Count() >= want })
}

// verify returns the promises that the node has broken.
func (c *crashes) verify() []string {
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Minute)
	defer cancel()
	broken, err := c.work.Verify(ctx)
	if err != nil {
		broken = append(broken, err.Error())
	}
	c.t.Logf("seed %d: %d rounds, %d records acknowledged, %d promises broken", c.seed, c.round, c.work.Count(), len(broken))
	return broken
}

func report(t *testing.T, broken []string) {
	t.Helper()
	for _, b := range broken[:min(len(broken), 20)] {
		t.Error(b)
	}
}

// TestLossByKill kills the broker with SIGKILL in the middle of four producers: what was acknowledged is there, once, in
// order, at its offset.
func TestLossByKill(t *testing.T) {
	n := process.Start(t)
	c := newCrashes(t, n)
	for range rounds() {
		c.kill(func() {})
		n.Restart()
	}
	report(t, c.verify())
}

// spareRounds is how many more rounds a test may need until chance has given it the case that it is about.
const spareRounds = 20

// TestLossByPower also takes from the files what was not durable.
func TestLossByPower(t *testing.T) {
	n := startOnLedger(t)
	c := newCrashes(t, n.Node)
	for c.round < rounds() || !n.replayHasRestored() {
		if c.round == rounds()+spareRounds {
			t.Fatalf("replay has restored nothing in %d rounds", c.round)
		}
		c.kill(n.awaitWrap)
		n.losePower(c.rand.IntN)
		n.Restart()
	}
	report(t, c.verify())
}

// TestLossByPowerDuringStart loses the power again in the first sync of the next start, then in the second one of the start after that,
// and so on, until a start is complete.
func TestLossByPowerDuringStart(t *testing.T) {
	n := startOnLedger(t)
	c := newCrashes(t, n.Node)
	for c.round < rounds()/5 || !n.replayHasRestored() {
		if c.round == rounds()+spareRounds {
			t.Fatalf("replay has restored nothing in %d rounds", c.round)
		}
		c.kill(n.awaitWrap)
		for step := 1; ; step++ {
			n.losePower(c.rand.IntN)
			n.setFault(fmt.Sprintf(killedInStart, step))
			err := n.TryRestart()
			if err == nil && step > 1 {
				t.Logf("%d starts were interrupted", step-1)
				break
			}
			if err == nil || n.ExitCode() != exitKilled {
				t.Fatalf("the start that should end in its sync %d: got %v, want exit code %d", step, err, exitKilled)
			}
		}
	}
	report(t, c.verify())
}

// TestLossIsNoticed makes the disk forgetful: records must go missing, or the tests above prove nothing.
func TestLossIsNoticed(t *testing.T) {
	for _, fault := range []string{forgetfulDisk, forgetfulDirectWrites, forgetfulSegmentSyncs} {
		t.Run(fault, func(t *testing.T) {
			n := startOnLedger(t)
			c := newCrashes(t, n.Node)
			for range spareRounds { // a checkpoint just before the kill makes up for forgetful direct writes
				c.kill(func() {
					n.awaitWrap() // from now on, it is mostly checkpoints that sync segments
					n.setFault(fault)
					n.awaitWrap()
					c.awaitRecords()
				})
				n.setFault("")
				n.losePower(func(int) int { return 0 })
				if loss := firstLoss(c); loss != "" {
					t.Logf("noticed, as it should be: %s", loss)
					return
				}
			}
			t.Fatalf("the broker lost its power %d times, and nobody missed a record", c.round)
		})
	}
}

// firstLoss returns the first sign that the killed node lacks acknowledged records. If there is none, it returns "", and the node runs.
func firstLoss(c *crashes) string {
	c.t.Helper()
	if found := findCorruption(c.t, c.node.Dir); found != "" { // a consumer would wait for those records until its timeout
		return found
	}
	c.node.Restart()
	if broken := c.verify(); len(broken) > 0 {
		return broken[0]
	}
	return ""
}

// findCorruption returns what recovery finds corrupt in a copy of a data directory, or "".
func findCorruption(t *testing.T, dir string) string {
	t.Helper()
	copied := t.TempDir()
	if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	store, err := wal.OpenStore(wal.Options{Dir: copied})
	if errors.Is(err, wal.ErrCommitLogCorrupt) {
		return err.Error()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	names, err := store.Logs()
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		l, err := store.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		if damage := l.Damage(); len(damage) > 0 {
			return fmt.Sprint(damage[0])
		}
	}
	return ""
}
