package planner

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

var seeds = flag.Int("planner.seeds", 3, "generated clusters of each size")

// generate returns a cluster in three racks. Sizes and traffic are log-normal, disks have three sizes and are 40 % full on average, and
// the replicas crowd on the first nodes. The last node is empty.
func generate(seed uint64, nodes, partitions int) *testCluster {
	rnd := rand.New(rand.NewPCG(seed, 1))
	c := newTestCluster(strings.Repeat("abc", nodes)[:nodes])
	total := 0.0
	for partitions > 0 {
		t, count := c.add(Load{}, ""), min(partitions, 1<<rnd.IntN(7))
		size, rate, readers := gib*math.Exp(rnd.NormFloat64()), mib*math.Exp(rnd.NormFloat64()), float64(rnd.IntN(4))
		for range count {
			var on []msg.NodeID
			for _, rack := range rnd.Perm(3) {
				on = append(on, msg.NodeID(1+rack+3*int(math.Pow(rnd.Float64(), 1.3)*float64((nodes+1-rack)/3))))
			}
			skew := math.Exp(rnd.NormFloat64() / 2)
			c.addPartition(t, Load{math.Round(size * skew), math.Round(rate * skew), math.Round(rate * skew * readers), 0}, on)
			total += 3 * size * skew
		}
		partitions -= count
	}
	for i := range c.Nodes {
		c.Nodes[i].Disk.Total = int64(total / 0.4 / float64(nodes) * []float64{1.3, 0.7, 1}[i/3%3])
	}
	return c
}

// deviation returns how far the farthest node is from the mean, as a part of that, and the least that must move to be within 10 %. For
// bytes it compares the use of disks.
func (c *testCluster) deviation(d dimension) (farthest, mustMove float64) {
	usage, weights := c.usage(), make([]float64, len(c.Nodes))
	var sum, weight, over, under float64
	for i := range usage {
		weights[i] = 1
		if d == bytes {
			weights[i] = float64(c.Nodes[i].Disk.Total)
		}
		sum, weight = sum+usage[i][d], weight+weights[i]
	}
	for i, used := range usage {
		share := sum * weights[i] / weight
		farthest = max(farthest, math.Abs(used[d]/share-1))
		over, under = over+max(0, used[d]-1.1*share), under+max(0, 0.9*share-used[d])
	}
	return farthest, max(over, under)
}

// hasGiant reports whether one leader has nearly all the traffic that a node should have.
func (c *testCluster) hasGiant() bool {
	var total, busiest float64
	for _, load := range c.Loads {
		total, busiest = total+5*load.In+load.Out, max(busiest, 3*load.In+load.Out)
	}
	return busiest > 0.9*total/float64(len(c.Nodes))
}

// settle applies plans until there are no more moves, and returns the bytes that they have copied.
func (c *testCluster) settle(t *testing.T) (copied float64) {
	for range 1000 {
		plan, peak := c.plan(), c.usage()
		if len(plan.Moves) == 0 {
			return copied
		}
		if plan.Running-1 > c.MaxMoves {
			t.Fatalf("got %d moves at a time, want at most one more than %d", plan.Running, c.MaxMoves)
		}
		for _, m := range plan.Moves {
			copied += float64(m.Bytes)
			if (m.To[0]-m.To[1])%3 == 0 || (m.To[0]-m.To[2])%3 == 0 || (m.To[1]-m.To[2])%3 == 0 {
				t.Fatalf("got the move %v, want three racks", m)
			}
			added := slices.DeleteFunc(slices.Clone(m.To), func(id msg.NodeID) bool { return slices.Contains(m.From, id) })
			for _, id := range added {
				peak[id-1][bytes] += float64(m.Bytes) / float64(len(added))
				if use := peak[id-1][bytes] / float64(c.node(id).Disk.Total); use > 0.8 {
					t.Fatalf("the move %v: got a disk use of %.2f, want at most 0.8", m, use)
				}
			}
		}
		c.apply(plan)
	}
	t.Fatal("got moves in 1000 plans, want an end")
	return 0
}

func TestGeneratedClustersGetWithinTenPercentAndStay(t *testing.T) {
	for _, nodes := range []int{6, 12, 30, 100} {
		for seed := range uint64(*seeds) {
			t.Run(fmt.Sprintf("%d nodes, seed %d", nodes, seed), func(t *testing.T) {
				c := generate(seed, nodes, 40*nodes)
				if seed%2 == 1 {
					c.MaxMoves = 20 // as the controller does
				}
				diskBefore, mustMove := c.deviation(bytes)
				trafficBefore, _ := c.deviation(traffic)
				copied := c.settle(t)
				for _, d := range []dimension{leaders, bytes, traffic} {
					if got, _ := c.deviation(d); got > 0.1+rounding && (d != traffic || !c.hasGiant()) {
						t.Errorf("%s: got a node %.1f %% from the mean, want at most 10", d, 100*got)
					}
				}
				if copied > 2*mustMove {
					t.Errorf("got %s copied, want at most twice %s", bytes.format(copied), bytes.format(mustMove))
				}
				diskAfter, _ := c.deviation(bytes)
				trafficAfter, _ := c.deviation(traffic)
				t.Logf("disk use ±%.0f → ±%.1f %%, traffic ±%.0f → ±%.1f %%, copied %.2f times the lower bound", 100*diskBefore,
					100*diskAfter, 100*trafficBefore, 100*trafficAfter, copied/mustMove)
			})
		}
	}
}

func TestMovesForNoiseDieDown(t *testing.T) {
	c, rnd := generate(1, 12, 480), rand.New(rand.NewPCG(1, 2))
	first, exact := c.settle(t), c.Loads
	var copied [2]float64
	for round := range 60 {
		c.Loads = map[msg.TopicPartition]Load{}
		for _, topic := range c.Topics {
			for i := range topic.Partitions {
				id, noise := msg.TopicPartition{Topic: topic.ID, Partition: int32(i)}, 0.95+rnd.Float64()/10
				c.Loads[id] = Load{math.Round(exact[id].Size * noise), math.Round(exact[id].In * noise), exact[id].Out, 0}
			}
		}
		copied[round/30] += c.settle(t)
	}
	if copied[0] > first/10 || copied[1] > first/100 {
		t.Errorf("got %v bytes copied in the two halves, want at most %v and %v", copied, first/10, first/100)
	}
}

func TestSameClusterGivesSamePlan(t *testing.T) {
	c := generate(1, 12, 480)
	if first, second := c.plan(), c.plan(); !reflect.DeepEqual(first, second) {
		t.Errorf("got %v, want %v again", second, first)
	}
}

// BenchmarkPlan makes plans for 200,000 partitions. With seven nodes, the racks differ in size, so the goals can't be met.
func BenchmarkPlan(b *testing.B) {
	for _, nodes := range []int{7, 100} {
		c := generate(1, nodes, 200_000)
		var plan Plan
		run := func(name string, moves int) {
			c.MaxMoves = moves
			b.Run(fmt.Sprintf("%d nodes/%s", nodes, name), func(b *testing.B) {
				for b.Loop() {
					plan = c.plan()
				}
				b.ReportMetric(float64(len(plan.Moves)), "moves")
			})
		}
		run("next 20", 20)
		run("whole", math.MaxInt)
		c.apply(plan)
		disk, _ := c.deviation(bytes)
		network, _ := c.deviation(traffic)
		b.Logf("%d nodes: disk use ±%.1f %%, traffic ±%.1f %%", nodes, 100*disk, 100*network)
		run("afterwards", math.MaxInt)
	}
}
