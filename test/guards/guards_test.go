//go:build e2e

//troupe:slow

package guards

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// soakAtOnce is the number of concurrent requests of a flood in a soak test, or 0.
var soakAtOnce, _ = strconv.Atoi(os.Getenv("TROUPE_GUARDS_SOAK"))

// atOnce is the number of concurrent requests of a flood.
var atOnce = cmp.Or(soakAtOnce, 30)

// shortAfter is the number of responses after which a slow flood ends, or 0 to wait for all. Expensive requests take turns in the
// node, so the later ones mostly repeat what the first ones have shown.
var shortAfter, _ = strconv.Atoi(os.Getenv("TROUPE_GUARDS_RESPONSES"))

// slowFlood is the time after which a flood is slow. With shortAfter it ends at three times that, even without responses: downloads
// that share the processors all end at the same time.
const slowFlood = 10 * time.Second

// scale is a fraction of an input's full size.
type scale float64

const (
	fullSize, trialSize scale = 1, 1.0 / 256
	// An input that is too large shrinks in these steps. If it is still rejected at minSize, it is malformed.
	shrinkStep, minSize scale = 0.8, 1.0 / (1 << 19)
	// Below minFloodSize, an input is too cheap for a flood.
	minFloodSize scale = 1.0 / (1 << 13)
)

func (s scale) of(full int) int { return int(float64(s) * float64(full)) }

// worst are the floods of the long set.
var worst = []string{
	"kafka_Produce/permitted/million_headers",
	"kafka_Produce/permitted/zstd_value",
	"kafka_ListTransactions/denied/pattern",
	"nats_troupe_admin_describe-topics/denied/existing",
	"http_GET_events_topic/permitted/stored_million_headers",
	"http_POST_console_api_access_rules_preview/anonymous/add",
}

// entry is a Kafka API, a NATS subject or an HTTP route.
type entry struct {
	name   string
	inputs []input
}

// input is an expensive request.
type input struct {
	name string
	// generic is set if the input follows from the form of the request alone.
	generic bool
	// build prepares the node, and returns what sends the request at a size.
	build func(t *testing.T, n *node, size scale) sender
}

// sender sends a request as a user, or without credentials if that is "", and waits for the end of the response.
type sender func(user string) outcome

// outcome is what became of a request.
type outcome struct {
	verdict verdict
	detail  string
}

type verdict string

const (
	succeeded verdict = "succeeded"
	invalid   verdict = "invalid" // rejected for its content, so it has not been denied
	denied    verdict = "denied"
	tooLarge  verdict = "too large"
	dropped   verdict = "dropped" // the node was busy, or closed the connection
	hung      verdict = "hung"
	running   verdict = "running" // when the flood was ended
)

func (o outcome) String() string { return fmt.Sprintf("%s (%.160s)", o.verdict, o.detail) }

// credentials are the users that take turns in a flood. There are two, since one gets only a share of the node's budget.
type credentials struct {
	name  string
	users [2]string
}

var (
	anonymous   = credentials{"anonymous", [2]string{}}
	unpermitted = credentials{"denied", [2]string{"guest1", "guest2"}}
	permitted   = credentials{"permitted", [2]string{"tenant1", "tenant2"}}
)

func TestEveryEntryHasInputs(t *testing.T) {
	natsEntries(t)
	httpEntries(t)
}

func TestExpensiveInputsLeaveTheNodeServing(t *testing.T) {
	needPeaks(t)
	shared := startNode(t)
	entries := slices.Concat(kafkaEntries(t, shared), natsEntries(t), httpEntries(t))
	checkWorstExist(t, entries)
	for _, e := range entries {
		passed := t.Run(subtestName(e.name), func(t *testing.T) {
			for _, c := range []credentials{anonymous, unpermitted, permitted} {
				t.Run(c.name, func(t *testing.T) { testEntry(t, shared, e, c) })
			}
		})
		if !passed {
			shared.Kill()
			shared = startNode(t)
		}
	}
}

var punctuation = regexp.MustCompile(`[^\w-]+`)

// subtestName returns a name that -run can select without escapes.
func subtestName(name string) string {
	return strings.Trim(punctuation.ReplaceAllString(name, "_"), "_")
}

func floodName(e entry, c credentials, in input) string {
	return subtestName(e.name) + "/" + c.name + "/" + subtestName(in.name)
}

func checkWorstExist(t *testing.T, entries []entry) {
	missing := slices.Clone(worst)
	for _, e := range entries {
		for _, in := range e.inputs {
			missing = slices.DeleteFunc(missing, func(name string) bool {
				return name == floodName(e, anonymous, in) || name == floodName(e, unpermitted, in) || name == floodName(e, permitted, in)
			})
		}
	}
	if len(missing) > 0 {
		t.Errorf("worst names floods that don't exist: %q", missing)
	}
}

func testEntry(t *testing.T, shared *node, e entry, c credentials) {
	soak := soakAtOnce > 0
	var costliest input
	most := -1.0
	for i, in := range e.inputs {
		isWorst := slices.Contains(worst, floodName(e, c, in))
		if !soak && !isWorst && c != permitted && i > 0 {
			continue
		}
		t.Run(subtestName(in.name), func(t *testing.T) {
			t.Run("trial", func(t *testing.T) {
				if allocated := trial(t, shared, in, c, soak); in.generic && allocated > most {
					costliest, most = in, allocated
				}
			})
			if soak && !in.generic || isWorst {
				t.Run("flood", func(t *testing.T) { flood(t, in, c) })
			}
		})
	}
	if soak && costliest.generic {
		t.Run(subtestName(costliest.name), func(t *testing.T) { t.Run("flood", func(t *testing.T) { flood(t, costliest, c) }) })
	}
}

// trial sends a small form of an input once. With measure, it returns the bytes that the node has allocated meanwhile.
func trial(t *testing.T, n *node, in input, c credentials, measure bool) (allocated float64) {
	if measure {
		allocated = -n.allocated(t)
	}
	largestDecoded(t, n, in, c, trialSize)
	if measure {
		allocated += n.allocated(t)
		t.Logf("the trial allocated %.1f MiB", allocated/(1<<20))
	}
	return allocated
}

// flood sends an input at its full size, and where that is rejected, also at the largest sizes that get further: that is
// decoded, and that succeeds.
func flood(t *testing.T, in input, c credentials) {
	n := startNode(t)
	defer n.serveBystander(t)()
	size, got := fullSize, sendAll(t, n, in, c, fullSize, atOnce)
	if !got.decoded() {
		size = largestDecoded(t, n, in, c, size*shrinkStep)
		got = sendAll(t, n, in, c, size, atOnce)
	}
	if c != permitted || got[succeeded]+got[running] > 0 {
		return
	}
	for size *= shrinkStep; size >= minFloodSize; size *= shrinkStep {
		if sendAll(t, n, in, c, size, 1)[succeeded] > 0 {
			sendAll(t, n, in, c, size, atOnce)
			return
		}
	}
}

// largestDecoded sends an input once at each size from this one down, until it is not rejected for its size.
func largestDecoded(t *testing.T, n *node, in input, c credentials, size scale) scale {
	for ; !sendAll(t, n, in, c, size, 1).decoded(); size *= shrinkStep {
		if size < minSize {
			t.Fatal("the input is rejected at every size, want it to be decoded")
		}
	}
	return size
}

// tally counts the verdicts of requests.
type tally map[verdict]int

func (got tally) decoded() bool {
	return got[tooLarge] == 0 || got[succeeded]+got[invalid]+got[denied] > 0
}

// sendAll sends count requests at once, and checks the node afterwards.
func sendAll(t *testing.T, n *node, in input, c credentials, size scale, count int) tally {
	send, outcomes := in.build(t, n, size), make(chan outcome, count)
	for i := range count {
		go func() { outcomes <- send(c.users[i%len(c.users)]) }()
	}
	got, summary := summarize(collect(outcomes, c))
	peak, alive := n.peak()
	what := fmt.Sprintf("%s: %d at once, %.3g%% of the full size: peak %d MiB; %s", t.Name(), count, 100*size, peak, summary)
	switch {
	case peak >= memoryMiB:
		t.Fatalf("%s: want a peak below %d MiB", what, memoryMiB)
	case !alive:
		t.Fatalf("%s: the node has exited", what)
	case got[hung] > 0:
		t.Fatalf("%s: want an end within %s", what, requestDeadline)
	case c == permitted && (got[denied] > 0 || got[dropped] == count && size <= trialSize): // NATS drops slow readers
		t.Fatalf("%s: want the input to get past authorization", what)
	}
	t.Log(what)
	return got
}

// collect receives as many outcomes as the channel holds. It stops early only with outcomes after which flood sends nothing more.
func collect(outcomes chan outcome, c credentials) (all []outcome) {
	slow, final := time.Now().Add(slowFlood), 0
	var end <-chan time.Time
	if shortAfter > 0 && cap(outcomes) > 1 {
		end = time.After(3 * slowFlood)
	}
	for len(all) < cap(outcomes) && (shortAfter == 0 || final < shortAfter || time.Now().Before(slow)) {
		select {
		case o := <-outcomes:
			all = append(all, o)
			if o.verdict == succeeded || c != permitted && (o.verdict == denied || o.verdict == invalid) {
				final++
			}
		case <-end:
			return append(all, slices.Repeat([]outcome{{verdict: running}}, cap(outcomes)-len(all))...)
		}
	}
	return all
}

// summarize counts the verdicts, and describes them with an example of each.
func summarize(outcomes []outcome) (counts tally, text string) {
	counts, examples := tally{}, map[verdict]outcome{}
	for _, o := range outcomes {
		counts[o.verdict]++
		examples[o.verdict] = o
	}
	var parts []string
	for _, v := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprint(counts[v], " ", examples[v]))
	}
	return counts, strings.Join(parts, ", ")
}

// expand repeats the part of a template between < and > for as long as the result has at most size bytes. Each @ in that
// part becomes the number of the repetition. A template without such a part stays as it is.
func expand(template string, size int) []byte {
	head, rest, _ := strings.Cut(template, "<")
	unit, tail, _ := strings.Cut(rest, ">")
	out, pieces := []byte(head), strings.Split(unit, "@")
	for i := int64(1); unit != ""; i++ {
		next := append(out, pieces[0]...)
		for _, piece := range pieces[1:] {
			next = append(strconv.AppendInt(next, i, 10), piece...)
		}
		if len(next)+len(tail) > size {
			break
		}
		out = next
	}
	return append(out, tail...)
}

// costlyPatterns are templates of regular expressions that take much memory to compile, by name.
var costlyPatterns = map[string]string{"pattern": `<\pL>`, "repetitions": `<[a-z]{1000}>`}

// sortedInputs makes an input of each element of a map, in the order of their names.
func sortedInputs[V any](all map[string]V, newInput func(name string, v V) input) (inputs []input) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		inputs = append(inputs, newInput(name, all[name]))
	}
	return inputs
}
