package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/test/program"
)

func TestARejectedRecordIsReportedWithItsLineAndReason(t *testing.T) {
	t.Parallel()
	kafka, operator, nats := nodetest.Serve(t)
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
				wanted := []string{", " + wording.Counted(stored, "record") + " acknowledged: " + file + ", line 37: ", c.reason, "exit 1"}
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

func TestInterruptedProduceSaysWhatIsStored(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	var said strings.Builder
	cmd := exec.CommandContext(test.ctx, program.Troupe(t), "produce", "orders", "-b", test.env["TROUPE_BOOTSTRAP"])
	cmd.Stderr = &said
	typed, err := cmd.StdinPipe()
	if err = errors.Join(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	fmt.Fprint(typed, "a\nb\nunfinish")
	test.wantExactly("consume orders --count 2", "a\nb\n")
	err = errors.Join(cmd.Process.Signal(os.Interrupt), cmd.Wait())
	const want = "2 records acknowledged: interrupted; the last record sent was standard input, line 2"
	if cmd.ProcessState.ExitCode() != cli.ExitFailed || !strings.Contains(said.String(), want) {
		t.Errorf("got %v and %q, want exit code 1 and %q", err, said.String(), want)
	}
	test.wantExactly("consume orders --until-end", "a\nb\n")
}
