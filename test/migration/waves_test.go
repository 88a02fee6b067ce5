//go:build e2e

package migration

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/internal/kafka"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
)

var runWaves = flag.Bool("waves", false, "move four running applications from Kafka 4.4 with SCRAM and ACLs")

// company has four applications. shop writes orders. Of each, billing makes an invoice, and tally a count. audit reads both.
type company struct {
	*testing.T
	// old and here are the SASL listeners, and admin has the flags of a command for this cluster.
	old, here, admin string
	orders           atomic.Int64
	tellTally        func(command string)
	stops            map[string]func()

	mu      sync.Mutex
	audited map[string]int
}

func TestFourApplicationsMoveFromKafkaInTurnAndBack(t *testing.T) {
	if !*runWaves {
		t.Skip("it takes minutes: set -waves")
	}
	c := startCompany(t)
	c.start(c.old, "shop", "billing", "tally", "audit")
	c.awaitWork()
	contains(t, c.migrate("plan"), "allow.everyone.if.no.acl.found", "User:shop may write", "migrate move audit --group audit")
	for _, step := range []struct{ command, name, flags, to string }{
		{"move", "audit", "--group audit", c.here},
		{"move", "billing", "--group billing --topic invoices", c.here},
		{"move", "tally", "--group tally --topic counts", c.here},
		{"back", "tally", "--yes", c.old},
		{"back", "billing", "--yes", c.old},
		{"move", "tally", "", c.here},
		{"move", "billing", "", c.here},
		{"move", "shop", "--topic orders", c.here},
	} {
		if step.command == "back" { // first, so that it has records left to read
			c.stops["audit"]()
			c.awaitOrders()
		}
		c.stops[step.name]()
		c.migrate(fmt.Sprintln(step.command, step.name, step.flags))
		c.start(step.to, step.name)
		if step.command == "back" {
			c.start(c.here, "audit")
		}
		c.awaitWork()
	}
	c.stops["shop"]()
	want := c.awaitAudit()
	c.migrate("plan")
	c.stops["audit"]()
	if !maps.Equal(c.audited, want) {
		t.Errorf("audit has read %v, want each of %d results once", c.audited, len(want))
	}
	t.Logf("%d orders", c.orders.Load())
}

func startCompany(t *testing.T) *company {
	streams := kafka.NeedLibrary(t, "org.apache.kafka", "kafka-streams", "4.4.0")
	jars, err := kafka.ReleaseJars(t.Context(), "4.4.0")
	if err != nil {
		t.Fatal(err)
	}
	at, metadata := ports.Free(t, 2), ""
	c := &company{T: t, old: at[0], here: at[1], stops: map[string]func(){}, audited: map[string]int{}}
	internal := kafka.StartWith(t, jars, func(n kafka.Node) string {
		metadata = filepath.Join(n.Dir, "data", "__cluster_metadata-0")
		return fmt.Sprintf(`listeners=PLAINTEXT://127.0.0.1:%s,SASL://%s,CONTROLLER://127.0.0.1:%s
advertised.listeners=PLAINTEXT://127.0.0.1:%[1]s,SASL://%[2]s
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT
sasl.enabled.mechanisms=SCRAM-SHA-512
listener.name.sasl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
allow.everyone.if.no.acl.found=true
super.users=User:ANONYMOUS
`, n.Port, c.old, n.ControllerPort)
	})
	for _, line := range []string{"user add shop", "user add billing", "user add tally", "user add audit", "user add mover",
		"topic create orders --partitions 2", "topic create invoices --partitions 2", "topic create counts --partitions 2",
		"acl add shop write --topic orders", "acl add audit read --topic invoices --topic counts --group audit",
		"acl add billing read --topic orders --group billing", "acl add billing write --topic invoices --transactional-id billing-1",
		"acl add tally read --topic orders --group tally", "acl add tally write --topic counts",
		"acl add tally all --topic tally- --transactional-id tally- --prefix",
		"acl add mover read --topic * --group *", "acl add mover write --topic *",
		"acl add mover write --transactional-id troupe-migrate- --prefix",
		"acl add mover describe --cluster --transactional-id *", "acl add mover describe-configs --cluster --topic * --group *",
	} {
		troupe(t, internal, line)
	}
	node := process.Start(t, process.Args("--kafka", "SASL_PLAINTEXT="+c.here, "--users", writeFile(t, "admin:secret\n"), "--super-users",
		"admin", "--set", "authorizer.mode=on", "--set", "offsets.topic.num.partitions=2",
		"--set", "transaction.state.log.num.partitions=2"))
	c.admin = " --user admin --password-file " + writeFile(t, "secret\n")
	troupe(t, c.here, "user import "+metadata+c.admin)
	c.admin += " --operator " + node.HTTP + " --from-config " + writeFile(t, properties("mover", c.old))
	troupe(t, c.here, "link create old"+c.admin)
	c.launchTally(streams)
	return c
}

func properties(user, at string) string {
	return fmt.Sprintf("bootstrap.servers=%s\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config="+
		"org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=\"secret\";\n", at, user)
}

func (c *company) migrate(line string) string {
	began := time.Now()
	out := troupe(c.T, c.here, "migrate "+line+c.admin)
	c.Logf("%.1f s for troupe migrate %s\n%s", time.Since(began).Seconds(), line, out)
	return out
}

func (c *company) start(at string, names ...string) {
	for _, name := range names {
		run := map[string]func(context.Context, string) error{"shop": c.shop, "billing": c.bill, "tally": c.tally, "audit": c.audit}[name]
		ctx, stop := context.WithCancel(c.Context())
		var work sync.WaitGroup
		work.Go(func() {
			if err := run(ctx, at); err != nil && c.Context().Err() == nil {
				c.Errorf("%s: %v", name, err)
			}
		})
		c.stops[name] = func() {
			stop()
			work.Wait()
		}
		c.Cleanup(c.stops[name])
	}
}

func as(user string, more ...kgo.Opt) []kgo.Opt {
	return append(more, kgo.ClientID(user), kgo.SASL(scram.Auth{User: user, Pass: "secret"}.AsSha512Mechanism()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
}

func (c *company) shop(running context.Context, at string) (err error) {
	cl := client(c.T, at, as("shop", kgo.DefaultProduceTopic("orders"))...)
	defer cl.Close()
	for ; err == nil && running.Err() == nil; time.Sleep(200 * time.Millisecond) {
		err = cl.ProduceSync(c.Context(), kgo.StringRecord(fmt.Sprint(c.orders.Add(1)-1))).FirstErr()
	}
	return err
}

// bill aborts every third transaction.
func (c *company) bill(running context.Context, at string) error {
	s, err := franz.NewGroupTransactSession(as("billing", kgo.SeedBrokers(at), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.TransactionalID("billing-1"), kgo.DefaultProduceTopic("invoices"))...)
	if err != nil {
		return err
	}
	defer s.Close()
	for round := 1; err == nil && running.Err() == nil; round++ {
		var invoices []*kgo.Record
		s.PollFetches(running).EachRecord(func(r *kgo.Record) { invoices = append(invoices, kgo.SliceRecord(r.Value)) })
		err = errors.Join(s.Begin(), s.ProduceSync(c.Context(), invoices...).FirstErr())
		if err == nil {
			_, err = s.End(c.Context(), round%3 != 0)
		}
	}
	return err
}

func (c *company) audit(running context.Context, at string) (err error) {
	cl := client(c.T, at, as("audit", kgo.ConsumerGroup("audit"), kgo.ConsumeTopics("invoices", "counts"), kgo.DisableAutoCommit())...)
	defer cl.Close()
	for err == nil && running.Err() == nil {
		fetched := cl.PollFetches(running)
		c.mu.Lock()
		fetched.EachRecord(func(r *kgo.Record) { c.audited[string(r.Value)]++ })
		c.mu.Unlock()
		err = cl.CommitUncommittedOffsets(c.Context())
	}
	return err
}

// tally begins without local state, so it restores its store from the changelog.
func (c *company) tally(running context.Context, at string) error {
	c.tellTally(writeFile(c.T, properties("tally", at)+"state.dir="+c.TempDir()))
	<-running.Done()
	c.tellTally("stop")
	return nil
}

func (c *company) launchTally(jars string) {
	java := exec.CommandContext(c.Context(), "java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-Djava.io.tmpdir="+c.TempDir(), "-cp", jars, "testdata/Tally.java")
	java.Stderr = os.Stderr
	in, errIn := java.StdinPipe()
	out, errOut := java.StdoutPipe()
	if err := errors.Join(errIn, errOut, java.Start()); err != nil {
		c.Fatal(err)
	}
	c.Cleanup(func() { java.Wait() })
	lines := bufio.NewScanner(out)
	c.tellTally = func(command string) {
		fmt.Fprintln(in, command)
		lines.Scan()
	}
}

func (c *company) awaitOrders() {
	before := c.orders.Load()
	poll.Until(c.T, "shop has written more orders", func() bool { return c.orders.Load() > before+15 })
}

// awaitWork waits until each application has worked where it is now.
func (c *company) awaitWork() {
	c.awaitOrders()
	c.awaitAudit()
}

// awaitAudit waits for the results of the orders so far, and returns them.
func (c *company) awaitAudit() map[string]int {
	want := map[string]int{}
	for n := range c.orders.Load() {
		want[fmt.Sprint(n)], want[fmt.Sprint(n%10, "=", n/10+1)] = 1, 1
	}
	for result := range want {
		poll.Until(c.T, "audit has read "+result, func() bool {
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.audited[result] > 0 || c.Failed()
		})
	}
	if c.Failed() {
		c.FailNow()
	}
	return want
}
