package leadership

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
)

// TestCore runs the scripts in testdata on a trio that member 1 leads. The arguments of a command change the nodes' health or the lost
// messages first, and stay in force. Then its event happens, and the time in "for" passes. The output has each change, with its time.
func TestCore(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		var g *trio
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			if d.Cmd == "new" {
				g = newTrio(t, !d.HasArg("unfortified"))
			}
			var lasts time.Duration
			h := &g.health
			for name, field := range map[string]any{
				"for": &lasts, "lose": &g.lost, "slow": &h.slow, "sick": &h.sick, "stalled": &h.stalled, "overloaded": &h.overloaded,
			} {
				d.MaybeScanArgs(t, name, field)
			}
			if d.Cmd == "successor" {
				return fmt.Sprint(g.members[0].core.HealthierFollower(g.now))
			}
			g.event(d)
			return g.watch(lasts)
		})
	})
}

func (g *trio) event(d *datadriven.TestData) {
	switch leader := g.members[0]; d.Cmd {
	case "new", "run":
	case "append":
		g.must(leader.raft.Propose([]byte("record")))
	case "isolate":
		g.isolate(1)
	case "stuck":
		leader.core.Promises.ReleaseFollowers(g.now)
		for _, m := range g.members[1:] {
			m.core.CheckPromises(g.now)
		}
	case "begin-transfer":
		leader.core.BeginTransfer(g.now)
	case "end-transfer":
		leader.core.EndTransfer(g.now)
	default:
		d.Fatalf(g.t, "unknown command %q", d.Cmd)
	}
	g.deliver()
}

func (g *trio) watch(lasts time.Duration) string {
	var out strings.Builder
	for began, last := g.now, ""; ; g.tick() {
		if now := g.describe(); now != last {
			last = now
			fmt.Fprintf(&out, "%4.1fs  %s\n", g.now.Sub(began).Seconds(), now)
		}
		if g.now.Sub(began) >= lasts {
			return out.String()
		}
	}
}

func (g *trio) describe() string {
	var all []string
	for _, m := range g.members {
		text := m.core.State().String()
		if m.Elected() {
			text += " leader"
		}
		if m.core.Lease() != nil && !m.core.LeaseExpired(g.now) {
			text += " with lease"
		}
		if m.core.MustWithholdVote(g.now) {
			text += ", no vote"
		}
		all = append(all, text)
	}
	return strings.Join(all, " | ")
}
