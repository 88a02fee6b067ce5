package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestARejectedRecordIsReportedWithItsLineAndReason(t *testing.T) {
	t.Parallel()
	kafka, operator, nats := serveNode(t)
	for protocol, bootstrap := range map[string]string{"kafka": kafka, "nats": "nats://" + nats} {
		t.Run(protocol, func(t *testing.T) {
			test := &txnTest{T: t, env: map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": operator}}
			for i, c := range []struct{ config, flags, bad, reason string }{
				{"max.message.bytes=10000", "", "k:" + strings.Repeat("x", 20_000), "max.message.bytes"},
				{"cleanup.policy=compact", "", "NULL:v", "without a key"},
				{"cleanup.policy=compact", "--compression zstd --acks 1", "NULL:v", "without a key"},
				{"confluent.value.schema.validation=true", "", "k:plain", "the value does not begin with the id of a schema"},
				{"cleanup.policy=compact --set conditional.writes=partition", "--if-end-offset 0", "NULL:v", "without a key"},
			} {
				topic := fmt.Sprint(protocol, i)
				test.want("", "topic create "+topic+" --set "+c.config, "created")
				file := savedAs(t, "rows.txt", strings.Repeat("k:NULL\n", 36)+c.bad+"\n"+strings.Repeat("k:NULL\n", 500))
				line := fmt.Sprintf("produce %s %s --key-separator : --null NULL --bootstrap %s %s", topic, file, bootstrap, c.flags)
				got := runShell(t, test.env, "", strings.Fields(line)...)
				stored := int64(strings.Count(runShell(t, test.env, "", "consume", topic, "--until-end"), "\n"))
				wanted := []string{", " + counted(stored, "record") + " acknowledged: " + file + ", line 37: ", c.reason, "exit 1"}
				if stored > 0 {
					wanted = append(wanted, fmt.Sprintf("sent was %s, line %d; not stored: %[1]s, line 37\n", file, stored+1))
				}
				for _, want := range wanted {
					if !strings.Contains(got, want) {
						t.Errorf("%s, with %s: got %s, want %q", line, c.config, got, want)
					}
				}
			}
		})
	}
}

func TestAnInterruptReportsTheCountAndDropsAHalfLine(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want("", "topic create typed", "created")
	ctx, interrupt := context.WithCancel(test.ctx)
	defer interrupt()
	in, typed := io.Pipe()
	defer in.Close()
	var out strings.Builder
	s := shell{in: in, out: &out, err: &out, lookup: func(name string) (string, bool) { v, ok := test.env[name]; return v, ok }}
	code := make(chan int)
	go func() { code <- s.run(ctx, []string{"produce", "typed"}) }()
	go io.WriteString(typed, "a\nb\nhalf")
	test.want("", "consume typed --count 2", "a\nb\n")
	interrupt()
	const want = "2 records acknowledged: interrupted"
	if got := <-code; got != exitInterrupted || !strings.Contains(out.String(), want) {
		t.Errorf("got %q and the exit code %d, want %q and %d", &out, got, want, exitInterrupted)
	}
}

func TestFailedLinesAreListedAsRanges(t *testing.T) {
	var scattered []inputLine
	for i := range listedRanges + 2 {
		scattered = append(scattered, inputLine{"a", 2*i + 1})
	}
	for want, all := range map[string][]inputLine{
		"a, line 3":                  {{"a", 3}},
		"a, lines 3-5, 9; b, line 1": {{"b", 1}, {"a", 9}, {"a", 4}, {"a", 3}, {"a", 5}},
		"cat.png; dog.png":           {{"cat.png", 0}, {"dog.png", 0}},
		"37, 39 and 2 more":          scattered,
	} {
		if got := listLines(all); !strings.HasSuffix(got, want) || strings.HasPrefix(got, ";") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
