//troupe:norace

package order

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
)

// TestQueue runs the scripts of testdata. A command names a partition by its number, and messages by their offsets:
//
//	new strict|keys        an empty queue
//	assign, stop, revoke   partitions=(0,1)
//	restart                partitions=(0,1)
//	add                    lines of: PARTITION OFFSET [KEY]
//	next                   everything that may be handed out now, up to n=N
//	done, abandon          lines of: PARTITION OFFSET, of what was handed out
//	committable            what each partition may commit; note records it as committed
//	after p=P offsets=(…)  what Commit of these messages may commit
func TestQueue(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		s := script{}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string { return s.run(t, d) })
	})
}

type script struct {
	queue     *Queue[string]
	handedOut map[string]*Entry[string]
}

func (s *script) run(t *testing.T, d *datadriven.TestData) string {
	var b strings.Builder
	switch d.Cmd {
	case "new":
		mode := Strict
		if d.CmdArgs[0].Key == "keys" {
			mode = ByKey
		}
		s.queue, s.handedOut = New[string](mode), map[string]*Entry[string]{}
	case "assign", "stop", "revoke", "restart":
		for _, p := range scanPartitions(t, d) {
			map[string]func(Partition){"assign": s.queue.Assign, "stop": s.queue.Stop, "revoke": s.queue.Revoke,
				"restart": s.queue.Restart}[d.Cmd](p)
		}
	case "add":
		for _, f := range parseLines(d) {
			var key []byte
			if len(f) > 2 {
				key = []byte(f[2])
			}
			s.queue.Add(parsePartition(t, f[0]), 1, func(int) (int64, []byte, string) {
				return parseNumber(t, f[1]), key, strings.Join(f, " ")
			})
		}
	case "next":
		n := 1 << 30
		d.MaybeScanArgs(t, "n", &n)
		for ; n > 0; n-- {
			e := s.queue.Next()
			if e == nil {
				break
			}
			s.handedOut[fmt.Sprint(e.Partition.Index, " ", e.Offset)] = e
			fmt.Fprintln(&b, e.Value)
		}
	case "done":
		for _, f := range parseLines(d) {
			s.queue.Done(s.handedOut[f[0]+" "+f[1]])
		}
	case "abandon":
		for _, f := range parseLines(d) {
			s.queue.Abandon(s.handedOut[f[0]+" "+f[1]])
		}
	case "committable":
		for _, p := range s.queue.Partitions() {
			if next, ok := s.queue.Committable(p); ok {
				fmt.Fprintf(&b, "partition %d: %d\n", p.Index, next)
				if d.HasArg("note") {
					s.queue.Committed(p, next)
				}
			}
		}
	case "after":
		var p int
		var offsets []int64
		d.ScanArgs(t, "p", &p)
		for _, arg := range d.CmdArgs {
			if arg.Key == "offsets" {
				for _, v := range arg.Vals {
					offsets = append(offsets, parseNumber(t, v))
				}
			}
		}
		next, ok := s.queue.CommittableAfter(Partition{"t", int32(p)}, offsets)
		fmt.Fprintln(&b, next, ok)
	default:
		t.Fatalf("%s: no command %q", d.Pos, d.Cmd)
	}
	fmt.Fprintf(&b, "held %d\n", s.queue.Held())
	return b.String()
}

func parseLines(d *datadriven.TestData) (all [][]string) {
	for line := range strings.Lines(d.Input) {
		all = append(all, strings.Fields(line))
	}
	return all
}

func parseNumber(t *testing.T, text string) int64 {
	t.Helper()
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func parsePartition(t *testing.T, text string) Partition {
	return Partition{"t", int32(parseNumber(t, text))}
}

func scanPartitions(t *testing.T, d *datadriven.TestData) (all []Partition) {
	for _, arg := range d.CmdArgs {
		for _, v := range arg.Vals {
			all = append(all, parsePartition(t, v))
		}
	}
	return all
}
