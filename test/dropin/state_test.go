//go:build e2e

package dropin

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/program"
)

var (
	kafkaScripts = flag.String("dropin.scripts", "", "Kafka's bin `directory`, to run its scripts in place of Troupe's")
	kafkaBroker  = flag.String("dropin.bootstrap", "", "`address` of a new Kafka broker with id 1, for -dropin.scripts")
)

var scriptName = regexp.MustCompile(`kafka-[a-z-]+`)

// comparison runs scripts against one broker.
type comparison struct {
	*testing.T
	address, scripts, dir string
	client                *kgo.Client
	admin                 *kadm.Client
}

func TestScriptsLeaveTheStateThatKafkasLeave(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := &comparison{T: t, address: *kafkaBroker, scripts: *kafkaScripts, dir: t.TempDir()}
	idle, settle := 8*time.Second, 500*time.Millisecond // Kafka responds before its broker has applied a change
	if c.scripts == "" {
		c.address, c.scripts, idle, settle = ports.Free(t, 1)[0], c.dir, 300*time.Millisecond, 0
		startServer(t, "KAFKA_LISTENERS=PLAINTEXT://"+c.address)(started)
		for _, name := range []string{"topics", "configs", "console-producer", "console-consumer", "consumer-groups"} {
			c.check(os.Symlink(program.Troupe(t), filepath.Join(c.scripts, "kafka-"+name+".sh")))
		}
	}
	if signal.Ignored(syscall.SIGHUP) { // under nohup, which the scripts would inherit
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	c.client = c.newClient()
	c.admin = kadm.NewClient(c.client)
	state := c.readState()
	datadriven.RunTest(t, "testdata/kafka-4.4.0-state.txt", func(_ *testing.T, d *datadriven.TestData) string {
		before := state
		for idle := idle; ; idle *= 4 { // on a busy machine, a consumer may time out before it has joined
			c.runStep(d, idle)
			time.Sleep(settle)
			state = c.readState()
			got := listMissing("- ", before, state) + listMissing("+ ", state, before)
			if got == d.Expected || !strings.Contains(d.Input, "$IDLE") || idle > 5*time.Second {
				return got
			}
		}
	})
}

func (c *comparison) check(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *comparison) newClient(opts ...kgo.Opt) *kgo.Client {
	cl, err := franz.NewClient(append(opts, kgo.SeedBrokers(c.address), kgo.MetadataMinAge(metadataAge))...)
	c.check(err)
	c.Cleanup(cl.Close)
	return cl
}

func (c *comparison) runStep(d *datadriven.TestData, idle time.Duration) {
	ctx, cancel := context.WithTimeout(c.Context(), 3*time.Minute)
	defer cancel()
	switch d.Cmd {
	case "run":
		c.runScript(ctx, d, idle)
	case "commit", "abort", "leave-open":
		cl := c.newClient(kgo.TransactionalID(d.Pos), kgo.TransactionTimeout(15*time.Minute))
		c.check(cl.BeginTransaction())
		c.check(cl.ProduceSync(ctx, &kgo.Record{Topic: d.Input, Value: []byte(d.Cmd)}).FirstErr())
		if d.Cmd != "leave-open" {
			c.check(cl.EndTransaction(ctx, d.Cmd == "commit"))
			c.awaitMarker(ctx, d.Input)
		}
	case "delete-two-records":
		_, err := c.admin.DeleteRecords(ctx, kadm.OffsetsList{{Topic: d.Input, At: 2}}.Offsets())
		c.check(err)
	default:
		d.Fatalf(c, "unknown command %s", d.Cmd)
	}
}

// awaitMarker waits until a topic has no open transaction.
func (c *comparison) awaitMarker(ctx context.Context, topic string) {
	poll.Until(c, "the marker in "+topic, func() bool {
		stable, err := c.admin.ListCommittedOffsets(ctx, topic)
		c.check(err)
		ends, err := c.admin.ListEndOffsets(ctx, topic)
		c.check(err)
		return stable[topic][0].Offset == ends[topic][0].Offset
	})
}

func (c *comparison) runScript(ctx context.Context, d *datadriven.TestData, idle time.Duration) {
	line := scriptName.ReplaceAllString(d.Input, `exec "$$SCRIPTS/${0}.sh" --bootstrap-server `+c.address)
	sh := exec.CommandContext(ctx, "sh", "-c", line)
	var complaints strings.Builder
	sh.Dir, sh.Stderr, sh.Env = c.dir, &complaints, append(os.Environ(), "SCRIPTS="+c.scripts, fmt.Sprint("IDLE=", idle.Milliseconds()))
	out, err := sh.StdoutPipe()
	c.check(err)
	if d.HasArg("closed-pipe") {
		c.check(out.Close())
	}
	c.check(sh.Start())
	var number int
	var after string
	if d.MaybeScanArgs(c, "signal", &number) {
		d.ScanArgs(c, "after", &after)
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if number != 0 && lines.Text() == after {
			c.check(sh.Process.Signal(syscall.Signal(number)))
		}
	}
	err = sh.Wait()
	c.Logf("%s: exited with %v: %.300s", d.Pos, err, &complaints)
	c.check(ctx.Err())
}
