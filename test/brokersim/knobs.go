package brokersim

import (
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/troupe/troupe/wal"
)

// knobs are settings that a seed draws once, so that runs differ in kind. A plan can set each by its name (flags).
type knobs struct {
	throughput int
	skew       time.Duration
	drift      float64
	inFlight   int
	records    int
	pause      time.Duration
	partitions int
	producers  int
	// kafkaProducers is the percentage of producers that use the Kafka API.
	kafkaProducers int
	files          bool
	caching        bool
	roundTrip      time.Duration
	racks          int
	bandwidth      int
	// These matter only with real files.
	commitLog int64
	syncLag   time.Duration
	// These are off unless drawProduction or a plan sets them.
	idleAfter, stepDelay time.Duration
	bus, liveness        bool
}

// streamFileKnobs is for the knobs of real files, so that they change no other run.
const streamFileKnobs = 1 << 23

// drawKnobs draws from r, which is the seed's streamCluster.
func drawKnobs(seed uint64, r *rand.Rand) knobs {
	const least = wal.MinCommitLogBytes
	ofFiles := Stream(seed, streamFileKnobs)
	return knobs{
		throughput:     []int{1, 1, 4, 64}[r.IntN(4)],
		skew:           time.Duration(r.IntN(3)) * time.Minute,
		drift:          []float64{0, 0, 0.001, 0.01}[r.IntN(4)],
		inFlight:       1 + r.IntN(5),
		records:        1 + r.IntN(4),
		pause:          []time.Duration{20, 40, 100}[r.IntN(3)] * time.Millisecond,
		partitions:     []int{1, 2, 2, 4}[r.IntN(4)],
		producers:      1 + r.IntN(5),
		kafkaProducers: []int{0, 50, 100}[r.IntN(3)],
		files:          r.IntN(6) == 0,
		commitLog:      []int64{-1, least, least, 2 * least, 4 * least, 16 * least, 64 * least}[ofFiles.IntN(7)],
		syncLag:        []time.Duration{0, 0, 5, 40}[ofFiles.IntN(4)] * time.Millisecond,
	}
}

// flags defines the names of the knobs, for the text of plans and for the output of runs.
func (k *knobs) flags() *flag.FlagSet {
	s := flag.NewFlagSet("knobs", flag.ContinueOnError)
	s.SetOutput(io.Discard)
	s.IntVar(&k.throughput, "throughput", k.throughput, "messages that an actor takes in a step")
	s.DurationVar(&k.skew, "skew", k.skew, "between the nodes' times of day")
	s.Float64Var(&k.drift, "drift", k.drift, "how much clocks run apart, in parts of one")
	s.IntVar(&k.inFlight, "in-flight", k.inFlight, "batches that a producer has under way")
	s.IntVar(&k.records, "records", k.records, "in a batch, at most")
	s.DurationVar(&k.pause, "pause", k.pause, "between a producer's batches, on average")
	s.IntVar(&k.partitions, "partitions", k.partitions, "of the topic that producers write to")
	s.IntVar(&k.producers, "producers", k.producers, "of that topic")
	s.IntVar(&k.kafkaProducers, "doors", k.kafkaProducers, "of a hundred producers use the nodes' Kafka API")
	s.BoolVar(&k.files, "files", k.files, "logs are the product's own, in files of a scratch directory, and not in memory")
	s.Int64Var(&k.commitLog, "commit-log", k.commitLog, "bytes to which the commit log of real files may grow; -1: there is none")
	s.DurationVar(&k.syncLag, "sync-lag", k.syncLag, "how much longer than a direct write a sync of real files may take")
	s.DurationVar(&k.roundTrip, "round-trip", k.roundTrip, "between any two nodes, as between regions: no seed draws it")
	s.IntVar(&k.bandwidth, "bandwidth", k.bandwidth, "bytes per second from any node to another; 0: no limit. No seed draws it")
	s.IntVar(&k.racks, "racks", k.racks, "node 1 is in rack r1, and so on in turn; 0: there are none. No seed draws it")
	s.BoolVar(&k.caching, "caching", k.caching,
		"batches are acknowledged from page caches (write.caching): no seed draws it, as what a majority loses is lost then")
	s.DurationVar(&k.idleAfter, "idle-after", k.idleAfter, "without writes until a log of real files is closed; 0: never")
	s.DurationVar(&k.stepDelay, "step-delay", k.stepDelay, "for which an actor may wait for a processor, while its mailbox fills")
	s.BoolVar(&k.bus, "bus", k.bus, "requests and announcements also travel on the bus")
	s.BoolVar(&k.liveness, "liveness", k.liveness, "check convergence after the faults, and progress beside a lasting one")
	return s
}

// String lists the knobs with their names.
func (k knobs) String() string {
	var all []string
	k.flags().VisitAll(func(f *flag.Flag) { all = append(all, f.Name+"="+f.Value.String()) })
	return strings.Join(all, " ")
}

// set sets one knob from a text of the form name=value.
func (k *knobs) set(setting string) error {
	name, value, _ := strings.Cut(setting, "=")
	if err := k.flags().Set(name, value); err != nil {
		return fmt.Errorf("setting the knob %q: %w", setting, err)
	}
	return nil
}
