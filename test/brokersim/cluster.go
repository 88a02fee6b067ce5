package brokersim

import (
	cryptorand "crypto/rand"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// Each part has its own random stream, so that more draws in one part do not change the others.
const (
	streamCluster = iota
	streamRaft
	streamNetwork
	streamWork
	streamFaults
	streamPlan
	streamDisks // one for each node
)

// Cluster is a simulated cluster. Everything in it runs inside calls of its methods, which must all come from one
// goroutine.
type Cluster struct {
	t     TB
	o     options
	knobs knobs

	clock   *clock.Virtual
	steps   *actors.Deterministic
	random  *rand.Rand
	log     zerolog.Logger
	trace   *trace
	network *network
	nodes   []*node
	topics  []*topic
	watched map[msg.TopicPartition]bool // the partitions of topics
	clients *clients
	guests  *guests // nil if there are none
	inbox   *inbox  // nil unless nodes have goroutines
	groups  []*Group
	scripts []*script
	txns    *transactions // nil if there are none
	tables  []*table
	lone    *disk // of the lone store, or nil
	checks  checks
	// bucket is nil without tiered topics. histories are their partitions.
	bucket    *bucket
	histories []history
	// static are the nodes' static broker configs.
	static map[string]string
	// offsets is the id of the offsets topic, once it is watched. makesOffsets is true while it is being created.
	offsets      msg.TopicID
	makesOffsets bool
	// broken is the first violation. The simulation stops there.
	broken *Violation
	// rotten is the damage in files that may still exist.
	rotten []rot
	// sacrificed are the partitions whose majority a lost disk has taken.
	sacrificed []msg.TopicPartition
	// suffered counts the faults that have happened, by kind.
	suffered map[string]int
	marks    [marksEnd]int
	// burstsUntil is when the fault "bursts" ends.
	burstsUntil time.Duration
	// placesFewReplicas is set until the topics with fewer than three replicas exist, which a lost disk would destroy at once.
	placesFewReplicas bool
	// healed cancels the faults that are still planned.
	healed bool
	// stepped counts the steps that actors have made.
	stepped    int
	coroutines coroutines

	// atStart, if it is set, is called for each new process.
	atStart func(*node)
	// observer is nil outside of a scenario.
	observer Observer

	// systemRandom is the crypto/rand.Reader that the simulation has replaced.
	systemRandom io.Reader
	closed       bool
}

// topic is a topic that the simulation has created and watches.
type topic struct {
	name       string
	partitions []msg.TopicPartition
	// minISR is min.insync.replicas if the topic sets it.
	minISR int
	// expendable is set if no client depends on it to finish, so that a fault may destroy its partitions.
	expendable bool
}

// metadataLog is watched like any other topic.
var metadataLog = &topic{name: msg.MetadataTopic, partitions: []msg.TopicPartition{{Topic: msg.MetadataTopicID}}}

type options struct {
	seed  uint64
	nodes int
	knobs *knobs // drawn from the seed if nil
	to    io.Writer
	// id is that of the cluster. beside, if it is set, is another one whose clock and steps it shares.
	id     string
	beside *Cluster
	// tiered gives the nodes a bucket, and points has them take restore points.
	tiered, points bool
	// clocksAgree gives the nodes of a scenario the same time of day.
	clocksAgree bool
	// compaction keeps the logs of a scenario in files.
	compaction bool
	// configs replace static broker configs.
	configs map[string]string
}

// Option configures a Cluster.
type Option func(*options)

// Seed sets the seed that determines the whole run.
func Seed(n uint64) Option { return func(o *options) { o.seed = n } }

// Nodes sets the number of nodes. Their ids begin at 1.
func Nodes(n int) Option { return func(o *options) { o.nodes = n } }

// Compaction has the nodes of a scenario compact topics. They keep their logs in files for that.
func Compaction() Option {
	return func(o *options) { // the check of retention also rolls an idle segment
		o.compaction, o.configs = true, map[string]string{"log.retention.check.interval.ms": "2000"}
	}
}

// Configs replaces static broker configs.
func Configs(all map[string]string) Option { return func(o *options) { o.configs = all } }

// ClocksAgree is for a scenario whose retention or expiries are shorter than the usual skew between the nodes.
func ClocksAgree(agree bool) Option { return func(o *options) { o.clocksAgree = agree } }

// Verbose writes events to standard error as they happen.
func Verbose() Option { return To(os.Stderr) }

// To writes events to w as they happen.
func To(w io.Writer) Option { return func(o *options) { o.to = w } }

// running is true while a simulation has replaced crypto/rand.Reader.
var running atomic.Bool

// TB is the part of *testing.T that a simulation needs.
type TB interface {
	Helper()
	Name() string
	Cleanup(func())
	Fatal(...any)
	Fatalf(string, ...any)
}

// New returns a cluster whose nodes have just been started, and stops it at the end of the test. Only one cluster can
// exist at a time.
func New(t TB, opts ...Option) *Cluster {
	t.Helper()
	c, err := open(opts...)
	if err != nil {
		t.Fatal(err)
	}
	c.t = t
	t.Cleanup(c.Close)
	return c
}

func configure(opts []Option) options {
	o := options{seed: 1, nodes: 3, id: "simulated"}
	for _, opt := range opts {
		opt(&o)
	}
	return o
}

func open(opts ...Option) (*Cluster, error) {
	o := configure(opts)
	if o.nodes < 1 {
		return nil, fmt.Errorf("simulating %d nodes: there is at least one", o.nodes)
	}
	if o.beside == nil && !running.CompareAndSwap(false, true) {
		return nil,
			fmt.Errorf("simulating seed %d: another simulation runs in this process, and both would draw from crypto/rand.Reader; close "+
				"that one first", o.seed)
	}
	c := &Cluster{o: o, clock: clock.NewVirtual(Epoch), trace: &trace{}, log: zerolog.Nop(), suffered: map[string]int{},
		watched: map[msg.TopicPartition]bool{}}
	c.trace.to = o.to
	c.random = c.Stream(streamCluster)
	c.static = groupConfigs(c.Stream(streamGroups - 1))
	c.static["log.cleaner.backoff.ms"] = "1000"
	c.static["clock.max.offset.ms"] = fmt.Sprint(clockTolerance.Milliseconds())
	maps.Copy(c.static, o.configs)
	c.steps = actors.NewDeterministic(o.seed)
	if o.beside != nil {
		c.clock, c.steps = o.beside.clock, o.beside.steps
	}
	if c.knobs = drawKnobs(o.seed, c.random); o.knobs != nil {
		c.knobs = *o.knobs
	}
	if c.knobs.liveness {
		c.static["log.retention.check.interval.ms"] = "2000"
	}
	c.systemRandom, cryptorand.Reader = cryptorand.Reader, &lockedReader{from: c.bytes(streamRaft)}
	for i := range o.nodes {
		c.nodes = append(c.nodes, &node{cluster: c, id: msg.NodeID(i + 1), disk: newDisk(c, msg.NodeID(i+1))})
	}
	if o.tiered {
		if err := c.useBucket(); err != nil {
			return nil, err
		}
	}
	c.clients = newClients(c)
	c.checks = newChecks(c)
	for _, n := range c.nodes {
		n.start()
	}
	c.watch(metadataLog)
	c.network = newNetwork(c)
	c.checks.available.look()
	c.checks.named.look()
	(&oneSick{cluster: c}).look()
	c.trace.line(0, "seed %d, %d nodes, %v", o.seed, o.nodes, c.knobs)
	return c, nil
}

// Close ends the simulation. It may be called twice.
func (c *Cluster) Close() {
	if c.closed {
		return
	}
	c.Stop()
	c.Release()
}

// Stop ends the nodes and their clients.
func (c *Cluster) Stop() {
	c.closed = true
	if c.bucket != nil {
		c.bucket.endCopy()
	}
	for _, s := range c.scripts {
		s.stop()
	}
	if c.guests != nil {
		c.guests.leave()
	}
	for _, d := range c.disks() {
		d.unmount()
	}
	c.coroutines.stop()
}

// Release lets the process run another simulation, or NATS clients outside of one.
func (c *Cluster) Release() {
	cryptorand.Reader = c.systemRandom
	if c.guests != nil && c.guests.nats {
		emptyPools()
	}
	running.Store(false)
}

// lockedReader is safe for concurrent use, as guests expect of crypto/rand.Reader.
type lockedReader struct {
	mu   sync.Mutex
	from io.Reader
}

func (r *lockedReader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.from.Read(p)
}

func (c *Cluster) disks() (all []*disk) {
	for _, n := range c.nodes {
		all = append(all, n.disk)
	}
	if c.lone != nil {
		all = append(all, c.lone)
	}
	return all
}

// Stream returns an independent random stream.
func (c *Cluster) Stream(n uint64) *rand.Rand { return Stream(c.o.seed, n) }

func Stream(seed, n uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, n)) }

// bytes is like stream, for code that reads random bytes.
func (c *Cluster) bytes(n uint64) io.Reader {
	var key [32]byte
	r := c.Stream(n)
	for i := range key {
		key[i] = byte(r.Uint32())
	}
	return rand.NewChaCha8(key)
}

// Now returns how long the cluster has been running.
func (c *Cluster) Now() time.Duration { return c.clock.Passed() }

// Steps returns how many steps actors have made.
func (c *Cluster) Steps() int { return c.stepped }

// stepsAtOnce limits how many steps actors may make while no time passes.
const stepsAtOnce = 200_000

// Run advances the time by d. It stops early if a promise is broken.
func (c *Cluster) Run(d time.Duration) {
	end := c.Now() + d
	for c.guests != nil && c.Now() < end && c.broken == nil {
		c.Host(end, func() bool { return false })
	}
	for c.settle(); c.broken == nil; c.settle() {
		next, waits := c.clock.Next()
		if !waits || c.Now()+next > end {
			c.clock.Advance(end - c.Now())
			return
		}
		c.clock.Advance(next)
	}
}

// settle runs actors until all of them wait for time to pass.
func (c *Cluster) settle() {
	for n := 0; c.broken == nil && c.step(); n++ {
		c.stepped++
		if n == stepsAtOnce {
			c.violated("progress", "actors made %d steps while no time passed", n)
		}
	}
}

// step runs one step of an actor, and reports whether there was one.
func (c *Cluster) step() bool {
	c.inbox.drain()
	return c.steps.Step()
}
