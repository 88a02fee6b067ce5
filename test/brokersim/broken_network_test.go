package brokersim

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/test/long"
)

const (
	givesWayWithin = 10 * time.Second
	// brokenFor is long enough for the controller to return leaders to a node that seems healthy.
	brokenFor = 35 * time.Second
)

// linkDefects impair the link from a to b for brokenFor.
var linkDefects = map[string]struct {
	begin func(c *Cluster, a, b int)
	want  msg.Sickness
}{
	"slow":     {(*Cluster).slowLink, msg.BrokenNetwork},
	"flapping": {func(c *Cluster, a, b int) { c.Flap(a, b, brokenFor) }, msg.BrokenNetwork},
	"losing entries": {func(c *Cluster, a, b int) {
		c.network.dropsUntil[dropped{way{msg.NodeID(a), msg.NodeID(b)}, peerlink.RaftEntries}] = c.Now() + brokenFor
	}, 0},
}

func (c *Cluster) slowLink(a, b int) {
	c.SetRoundTrip(a, b, time.Second)
	c.clock.AfterFunc(brokenFor, func() { c.SetRoundTrip(a, b, 0) })
}

// ownSicknesses returns what each node thinks of itself.
func (c *Cluster) ownSicknesses() (all []msg.Sickness) {
	for _, n := range c.nodes {
		sick, _ := n.inside.Monitor().Sickness(n.id)
		all = append(all, sick)
	}
	return all
}

func (c *Cluster) epochsOf(topic string) (epochs []int32) {
	for i := range c.topicNamed(topic).partitions {
		var latest int32
		for _, n := range c.nodes {
			if p, here := n.partition(c.topicNamed(topic).partitions[i]); here {
				latest = max(latest, p.View().State().Epoch)
			}
		}
		epochs = append(epochs, latest)
	}
	return epochs
}

func TestLeadersLeaveABrokenNetworkUntilItIsRepaired(t *testing.T) {
	long.Test(t)
	for name, defect := range linkDefects {
		t.Run(name, func(t *testing.T) {
			c := ward(t, false, nil, nil)
			c.Produce("orders", 3)
			c.Run(3 * time.Second)
			preferred, broken := c.orderLeaders(), c.Leader(msg.MetadataTopic, 0)
			defect.begin(c, broken, broken%3+1)
			defect.begin(c, broken, (broken+1)%3+1)
			c.Run(givesWayWithin)
			leaders, epochs := c.orderLeaders(), c.epochsOf("orders")
			if defect.want != 0 { // otherwise only leaders with something to commit notice
				leaders = append(leaders, c.Leader(msg.MetadataTopic, 0))
			}
			if slices.Contains(leaders, broken) || slices.Min(leaders) < 1 {
				t.Fatalf("got the leaders %v, want others than node %d", leaders, broken)
			}
			c.Run(brokenFor - givesWayWithin)
			want := make([]msg.Sickness, 3)
			want[broken-1] = defect.want
			if got := c.ownSicknesses(); !slices.Equal(got, want) || !slices.Equal(c.epochsOf("orders"), epochs) {
				t.Errorf("got the sicknesses %q and the epochs %v, want %q and %v", got, c.epochsOf("orders"), want, epochs)
			}
			c.clients.quiet = true
			for late := c.Now() + 2*time.Minute; !slices.Equal(c.orderLeaders(), preferred); c.Run(time.Second) {
				if c.Now() > late {
					t.Fatalf("after the repair: got the leaders %v, want %v", c.orderLeaders(), preferred)
				}
			}
			c.Check()
		})
	}
}

func TestLeadersStayUnlessAMajorityHasABetterNetwork(t *testing.T) {
	long.Test(t)
	everyLink := func(impair func(c *Cluster, a, b int)) func(*Cluster) {
		return func(c *Cluster) {
			c.onAll(func(id int) { impair(c, id, id%3+1); impair(c, id%3+1, id); c.Run(200 * time.Millisecond) })
		}
	}
	for name, begin := range map[string]func(*Cluster){
		"one slow link": func(c *Cluster) { c.slowLink(1, 2) },
		"a distant node": func(c *Cluster) {
			c.SetRoundTrip(1, 2, 400*time.Millisecond)
			c.SetRoundTrip(1, 3, 400*time.Millisecond)
		},
		"all are distant":  everyLink(func(c *Cluster, a, b int) { c.SetRoundTrip(a, b, 200*time.Millisecond) }),
		"all are slow":     everyLink((*Cluster).slowLink),
		"all lose entries": everyLink(linkDefects["losing entries"].begin),
	} {
		t.Run(name, func(t *testing.T) {
			c := ward(t, false, nil, nil)
			c.Produce("orders", 3)
			c.Run(3 * time.Second)
			want := c.epochsOf("orders")
			begin(c)
			c.Run(12 * time.Second)
			if got, sick := c.epochsOf("orders"), c.ownSicknesses(); !slices.Equal(got, want) || slices.Max(sick) != 0 {
				t.Errorf("got the epochs %v and the sicknesses %q, want %v and none", got, sick, want)
			}
		})
	}
}

// Nodes 1 and 2 are sick, as they are the smaller part. Yet they have the majority of some partitions.
func TestEachPartitionIsLedOnTheSideOfItsMajority(t *testing.T) {
	long.Test(t)
	p := newPlan(3, 5, 0)
	p.knobs.files = false
	c := New(t, p.apply)
	c.createTopic("orders", 20, 3, nil)
	c.Run(5 * time.Second)
	for i := range 6 {
		c.slowLink(1+i/3, 3+i%3)
	}
	c.Run(givesWayWithin)
	var unserved [20]time.Duration
	for range (brokenFor - givesWayWithin) / msg.Tick {
		c.Run(msg.Tick)
		for i := range unserved {
			if c.Leader("orders", i) < 1 {
				unserved[i] += msg.Tick
			}
		}
	}
	if slices.Max(unserved[:]) > 2*msg.Tick {
		t.Errorf("got these times without a lease: %v, want at most the moments of the balancer's transfers", unserved)
	}
}

func TestNodeThatAloneLacksTheStoreLeavesOnlyTieredPartitions(t *testing.T) {
	long.Test(t)
	p := newPlan(3, 3, 0)
	p.knobs.caching, p.knobs.skew = false, 0
	c := New(t, p.apply, func(o *options) { o.tiered = true })
	c.Run(3 * time.Second)
	c.createTopic("orders", 3, 3, nil)
	c.createTiered(tieredTopic, 1, true)
	c.ProduceEvery(tieredTopic, 1, time.Second)
	c.Run(3 * time.Second)
	first, epoch, others := c.Leader(tieredTopic, 0), c.epochsOf(tieredTopic)[0], c.epochsOf("orders")
	expect := func(after time.Duration, elections int32, sick msg.Sickness) {
		t.Helper()
		c.Run(after)
		got, gotSick := c.epochsOf(tieredTopic)[0]-epoch, c.ownSicknesses()[first-1]
		if got != elections || gotSick != sick || !slices.Equal(c.epochsOf("orders"), others) {
			t.Fatalf("at %v: got %d elections, %q, and the other epochs %v, want %d, %q and %v", c.Now(), got, gotSick,
				c.epochsOf("orders"), elections, sick, others)
		}
	}
	c.bucket.until[bucketFault{"bucket-down", 0}] = c.Now() + 12*time.Second
	expect(25*time.Second, 0, 0)
	c.bucket.until[bucketFault{"bucket-cut", first}] = c.Now() + brokenFor
	expect(12*time.Second, 1, msg.NoObjectStore)
	c.clients.quiet = true
	expect(brokenFor-12*time.Second, 1, msg.NoObjectStore)
	expect(35*time.Second, 2, 0)
}
