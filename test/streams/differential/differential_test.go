//go:build e2e

package differential

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/test/internal/kafka"
	"github.com/troupe/troupe/test/long"
)

const recordsPerRun = 150

// input is a record for a topology. Its key and value may be "null".
type input struct {
	topic, key, value string
	time              int64
}

// result is a record that a topology has written while it processed the input record with the number step.
type result struct {
	step       int
	key, value string
	time       int64
}

type outcome struct {
	results []result
	// dropped are the steps in which a record was counted as late or null.
	dropped []int
}

type run struct {
	topology
	seed   int
	inputs []input
	kafka  outcome
}

func TestResultsAreThoseOfKafkaStreams(t *testing.T) {
	long.Test(t)
	jars := kafka.NeedLibrary(t, "org.apache.kafka", "kafka-streams-test-utils", "4.3.1")
	seeds, err := strconv.Atoi(cmp.Or(os.Getenv("TROUPE_STREAMS_SEEDS"), "6"))
	if err != nil || seeds < 4 {
		t.Fatalf("TROUPE_STREAMS_SEEDS: got %d and %v, want a number of at least 4", seeds, err)
	}
	var runs []*run
	var records, results int
	for _, topology := range topologies() {
		for seed := range seeds {
			runs = append(runs, &run{topology: topology, seed: seed, inputs: topology.generate(seed)})
		}
	}
	runInKafka(t, jars, runs)
	for same := range slices.Chunk(runs, seeds) {
		t.Run(same[0].String(), func(t *testing.T) {
			seen := map[string]int{}
			for _, r := range same {
				r.compare(t, r.runInGo(t), seen)
				records, results = records+len(r.inputs), results+len(r.kafka.results)
			}
			for what, n := range seen {
				if n < seeds {
					t.Errorf("got %d %s to compare, want at least %d", n, what, seeds)
				}
			}
		})
	}
	t.Logf("%d topologies, %d seeds, %d records, %d results", len(runs)/seeds, seeds, records, results)
}

// generate returns records whose times are so close that they hit all boundaries. Seeds differ in their density and disorder.
func (t topology) generate(seed int) (inputs []input) {
	random := rand.New(rand.NewPCG(uint64(seed), uint64(crc32.ChecksumIEEE([]byte(t.String())))))
	pace, disorder := []int64{2, 3}[seed%2], []int64{6, 16}[seed/2%2]
	var now int64
	for len(inputs) < recordsPerRun {
		r := input{topic: string(t.inputs[random.IntN(len(t.inputs))]), key: fmt.Sprint("k", random.IntN(3))}
		now += random.Int64N(pace)
		if random.IntN(40) == 0 {
			now += random.Int64N(20)
		}
		if r.value, r.time = fmt.Sprint(r.topic, len(inputs)), now; random.IntN(5) < 2 {
			r.time = max(0, now-random.Int64N(disorder))
		}
		if random.IntN(12) == 0 {
			r.key = "null"
		}
		if random.IntN(7) == 0 {
			r.value = "null"
		}
		if !t.dependsOnRetention(inputs, r) && !t.advancesOnlyTheWatermark(inputs, r) {
			inputs = append(inputs, r)
		}
	}
	return append(inputs, input{"l", "last", fmt.Sprint("l", len(inputs)), now + 1000}) // closes all windows
}

func runInKafka(t *testing.T, jars string, runs []*run) {
	var stdin, stderr strings.Builder
	for _, r := range runs {
		fmt.Fprintln(&stdin, r.topology)
		for _, in := range r.inputs {
			fmt.Fprintln(&stdin, in.topic, in.key, in.value, in.time)
		}
		fmt.Fprintln(&stdin, "end")
	}
	java := kafka.Command(t.Context(), jars, "testdata/Topologies.java", t.TempDir())
	java.Stdin, java.Stderr = strings.NewReader(stdin.String()), &stderr
	out, err := java.Output()
	answers := strings.Split(string(out), "end\n")
	if err != nil || len(answers)-1 != len(runs) {
		t.Fatalf("got %d answers from Java and %v, want %d\n%s", len(answers)-1, err, len(runs), &stderr)
	}
	for n, r := range runs {
		for line := range strings.Lines(answers[n]) {
			var got result
			if _, err := fmt.Sscan(line, &got.step, &got.key, &got.value, &got.time); err == nil {
				r.kafka.results = append(r.kafka.results, got)
			} else if got.key == "dropped" {
				r.kafka.dropped = append(r.kafka.dropped, got.step)
			} else {
				t.Fatalf("got the line %q from Java, want a result: %v", line, err)
			}
		}
	}
}

func (r *run) runInGo(t *testing.T) (got outcome) {
	d, err := streams.NewDriver(r.build())
	if err != nil {
		t.Fatal(err)
	}
	var dropped int64
	for step, in := range r.inputs {
		if err := streams.Send(d, topic(in.topic), parse(in.key), parse(in.value), time.UnixMilli(in.time)); err != nil {
			t.Fatal(err)
		}
		for _, m := range d.Messages("out")[len(got.results):] {
			got.results = append(got.results,
				result{step, show(nullIf(m.Key == nil, string(m.Key))), show(nullIf(m.Value == nil, string(m.Value))), m.Time.UnixMilli()})
		}
		var total int64
		for event, n := range d.Counts() {
			// Kafka Streams has no count of late records in joins.
			if event.Name == streams.EventNull || event.Name == streams.EventLate && event.Step != "join" {
				total += n
			}
		}
		if total > dropped {
			got.dropped = append(got.dropped, step)
		}
		dropped = total
	}
	return got
}

// compare adds to seen how much of each sort it has compared.
func (r *run) compare(t *testing.T, got outcome, seen map[string]int) {
	want := r.kafka
	switch {
	case r.kind == "tables" && strings.Contains(r.variant, ","):
		got.results, want.results = withoutIdleTombstones(got.results), withoutIdleTombstones(want.results)
	case r.kind == "streams" && (r.variant == "left" || r.variant == "outer"):
		got.results, want.results = r.compareAlone(t, got.results, seen)
	}
	seen["results"] += len(want.results)
	wantEqual(t, r, "results", got.results, want.results)
	// Kafka's stores count what they don't keep of a join, and its repartitioning discards null keys uncounted.
	if r.has("streams") || r.variant == "rekey" {
		return
	}
	if strings.HasSuffix(r.variant, "global") { // we don't count the rows of a global table
		want.dropped = slices.DeleteFunc(want.dropped, func(step int) bool { return r.inputs[step].topic == "r" })
	}
	wantEqual(t, r, "steps that drop a record", got.dropped, want.dropped)
	if r.kind != "records" {
		seen["dropped records"] += len(want.dropped)
	}
	if r.has("windows") || r.has("sessions") {
		seen["late records"] += len(slices.DeleteFunc(want.dropped, func(step int) bool { return r.inputs[step].key == "null" }))
	}
}

// compareAlone compares the results of a join that have no partner, and returns the others. Kafka Streams may delay them, so ours must
// be the same, and come no later.
func (r *run) compareAlone(t *testing.T, results []result, seen map[string]int) (gotPairs, wantPairs []result) {
	type alone struct {
		result
		input, pairsBefore int
	}
	split := func(results []result) (pairs []result, others []alone) {
		for _, result := range results {
			if n := aloneOf(r.inputs, result); n < 0 {
				pairs = append(pairs, result)
			} else if !r.mayBeAlone(r.inputs, n) {
				others = append(others, alone{result, n, len(pairs)})
			}
		}
		slices.SortFunc(others, func(a, b alone) int { return a.input - b.input })
		return pairs, others
	}
	gotPairs, got := split(results)
	wantPairs, want := split(r.kafka.results)
	for n := range min(len(got), len(want)) {
		if g, w := &got[n], want[n]; g.step <= w.step && g.pairsBefore <= w.pairsBefore || r.isBehind(r.inputs, g.input) {
			g.step, g.pairsBefore = w.step, w.pairsBefore
		}
	}
	seen["results without a partner"] += len(want)
	wantEqual(t, r, "results without a partner", got, want)
	return gotPairs, wantPairs
}

func wantEqual[T comparable](t *testing.T, r *run, what string, got, want []T) {
	t.Helper()
	n := 0
	for n < min(len(got), len(want)) && got[n] == want[n] {
		n++
	}
	if n < max(len(got), len(want)) {
		t.Fatalf("seed %d: %s from number %d on:\ngot  %v\nwant %v\ninputs: %v", r.seed, what, n, got[n:min(n+4, len(got))],
			want[n:min(n+4, len(want))], r.inputs)
	}
}
