package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/program"
)

// briefPerf is a run that costs little, and that only a hang makes time out.
const briefPerf = "perf --duration 50ms --warm-up 10ms --partitions 2 --timeout 1m "

// perfTest runs commands against one cluster.
type perfTest struct {
	t   *testing.T
	env map[string]string
}

func (p perfTest) want(line string, texts ...string) string {
	p.t.Helper()
	out := runShell(p.t, p.env, "", strings.Fields(line)...)
	for _, text := range texts {
		if !strings.Contains(out, text) {
			p.t.Errorf("troupe %s: got %s, want %q", line, out, text)
		}
	}
	if !slices.ContainsFunc(texts, func(text string) bool { return strings.HasPrefix(text, "exit ") }) && strings.Contains(out, "\nexit ") {
		p.t.Fatalf("troupe %s: got %s, want success", line, out)
	}
	return out
}

// perfResult has the fields of --json that the tests read.
type perfResult struct {
	Topic, Error string
	Configs      map[string]string
	Latency      *perf.LatencyResult
	Throughput   *perf.ThroughputResult
}

func (p perfTest) report(line string, texts ...string) (r perfResult) {
	p.t.Helper()
	out := p.want(line+" --json", texts...)
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&r); err != nil {
		p.t.Fatalf("troupe %s: got %s, want JSON: %v", line, out, err)
	}
	return r
}

func (p perfTest) wantNoTopicLeft() {
	p.t.Helper()
	if out := p.want("topic list"); strings.Contains(out, "troupe-perf-") {
		p.t.Errorf("got the topics %s, want none of perf", out)
	}
}

func TestPerf(t *testing.T) {
	t.Parallel()
	kafka, _, _ := nodetest.Serve(t)
	for _, c := range []struct {
		name string
		run  func(perfTest)
	}{
		{"counts each record, and deletes only its own topic", perfCountsRecords},
		{"fails with the cause", perfFailsWithTheCause},
		{"deletes its topic after a signal", perfSurvivesASignal},
		{"reconnects", perfReconnects},
		{"reports records that are removed before they are read", perfReportsMissingRecords},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := perfTest{t, map[string]string{"TROUPE_BOOTSTRAP": kafka}}
			c.run(p)
			p.wantNoTopicLeft()
		})
	}
}

func perfCountsRecords(p perfTest) {
	p.want("topic create orders")
	r := p.report(briefPerf+"--consumers 2 --topic-prefix orders --set retention.ms=1d", "! deleted topic orders")
	if got, want := r.Configs["retention.ms"], "86400000"; got != want {
		p.t.Errorf("got retention.ms=%s, want %s", got, want)
	}
	if l := r.Latency; l == nil || l.Acknowledged != 50 || l.Received != 100 || l.EndToEnd.Count != 100 || l.Missing != 0 {
		p.t.Errorf("got the latency %+v, want 50 records that both consumers have received", l)
	}
	if th := r.Throughput; th == nil || th.Acknowledged == 0 || th.Acknowledgement.Count == 0 || th.Missing != 0 {
		p.t.Errorf("got the throughput %+v, want records, and none missing", th)
	}
	if out := p.want("topic list", "orders"); strings.Contains(out, r.Topic) {
		p.t.Errorf("got the topics %s, want %s to be deleted", out, r.Topic)
	}
	p.want(briefPerf+"--acks 1 --producers 1", "acks=1", "records   50 in", "0 failed, 0 missing", "end to end", "p99.9", "ms  #",
		"Throughput")
}

func perfFailsWithTheCause(p perfTest) {
	p.want(briefPerf+"--replication-factor 3", "replication factor 3 needs as many brokers, and the cluster has 1", "exit 1")
	p.want(briefPerf+"--set retention.ms=soon", "retention.ms", "exit ")
	for _, measurement := range []string{"latency", "throughput"} {
		r := p.report(briefPerf+measurement+" --record-size 2KiB --set max.message.bytes=1000", "exit 1")
		if !strings.Contains(r.Error, "of the records failed") || !strings.Contains(r.Error, "max.message.bytes") {
			p.t.Errorf("%s: got the error %q, want failed records and their cause", measurement, r.Error)
		}
	}
}

// The reader of the output is gone too, as it is after Ctrl-C in a pipeline.
func perfSurvivesASignal(p perfTest) {
	binary := program.Troupe(p.t) // before the deadline, since it may have to be built
	ctx, cancel := context.WithTimeout(p.t.Context(), hangAfter)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, "perf", "--rate", "10", "--duration", "1h", "--timeout", "1m", "--bootstrap",
		p.env["TROUPE_BOOTSTRAP"])
	out, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		p.t.Fatal(err)
	}
	if line, _ := bufio.NewReader(out).ReadString('\n'); !strings.HasPrefix(line, "created topic") {
		p.t.Errorf("got %q, want the name of the topic", line)
	}
	out.Close()
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		p.t.Fatal(err)
	}
	if err := cmd.Wait(); err == nil || ctx.Err() != nil {
		p.t.Errorf("got %v, want a failure without a hang", err)
	}
}

// tappedConn calls a function before it sends a request.
type tappedConn struct {
	net.Conn
	before func(net.Conn, kmsg.Key)
}

func (c tappedConn) Write(request []byte) (int, error) {
	c.before(c.Conn, kmsg.Key(binary.BigEndian.Uint16(request[4:])))
	return c.Conn.Write(request)
}

// tapped returns a load on a new topic with one partition, whose connections are tapped.
func (p perfTest) tapped(before func(net.Conn, kmsg.Key)) (load perf.Throughput, remove func()) {
	dial := func(ctx context.Context, _, at string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, "tcp", at)
		return tappedConn{c, before}, err
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(p.env["TROUPE_BOOTSTRAP"]), kgo.Dialer(dial))
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(cl.Close)
	topic, err := perf.CreateTopic(p.t.Context(), cl, perf.TopicOptions{Prefix: "troupe-perf-", Partitions: 1, Timeout: hangAfter})
	if err != nil {
		p.t.Fatal(err)
	}
	load = perf.Throughput{BatchSize: 1, Producers: 1,
		Load: perf.Load{Client: cl, Topic: topic.Name, RecordSize: 10, Consumers: 1, Duration: time.Millisecond, Timeout: hangAfter}}
	return load, func() {
		if err := topic.Delete(p.t.Context()); err != nil {
			p.t.Error(err)
		}
	}
}

func perfReconnects(p perfTest) {
	var cut atomic.Bool
	producers := make(chan struct{}, 100)
	load, remove := p.tapped(func(c net.Conn, key kmsg.Key) {
		if key == kmsg.Produce && cut.Swap(false) {
			c.Close()
		}
		if key == kmsg.InitProducerID {
			producers <- struct{}{}
		}
	})
	defer remove()
	load.Observe = func(measure func() error) error {
		for len(producers) > 0 {
			<-producers
		}
		cut.Store(true)
		select {
		case <-producers:
		case <-time.After(hangAfter):
			p.t.Error("got no new producer, want one after the connection was cut")
		}
		return measure()
	}
	if r, err := load.Run(p.t.Context()); err != nil || r.Acknowledged == 0 {
		p.t.Errorf("got %+v and %v, want records, and none missing", r, err)
	}
}

func perfReportsMissingRecords(p perfTest) {
	var hold atomic.Bool
	held, release := make(chan struct{}), make(chan struct{})
	load, remove := p.tapped(func(_ net.Conn, key kmsg.Key) {
		if key == kmsg.Fetch && hold.Swap(false) {
			close(held)
			<-release
		}
	})
	defer remove()
	ctx, cancel := context.WithTimeout(p.t.Context(), hangAfter)
	defer cancel()
	admin := kadm.NewClient(load.Client)
	load.Observe = func(measure func() error) error {
		defer close(release)
		hold.Store(true)
		<-held
		first, err := admin.ListEndOffsets(ctx, load.Topic)
		last := first
		for err == nil && last[load.Topic][0].Offset < first[load.Topic][0].Offset+10 { // more than can be in flight
			last, err = admin.ListEndOffsets(ctx, load.Topic)
		}
		if err == nil {
			_, err = admin.DeleteRecords(ctx, last.Offsets())
		}
		return errors.Join(err, measure())
	}
	r, err := load.Run(ctx)
	if err == nil || r == nil || r.Missing == 0 || !strings.Contains(err.Error(), "removed before they were read") {
		p.t.Errorf("got %+v and %v, want missing records and their cause", r, err)
	}
}

const scramOfAnn = `security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-256
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="ann" password="secret-1";
`

func TestPerfAuthenticatesAndNamesDeniedOperations(t *testing.T) {
	long.Test(t)
	t.Parallel()
	dir, port := filepath.Join(t.TempDir(), "data"), freePort(t)
	localTown(t, "--secure", "--nodes", "1", "--data", dir, "--port", strconv.Itoa(port)).until("ready bootstrap=")
	admin := perfTest{t, map[string]string{"TROUPE_CLIENT_CONFIG": filepath.Join(dir, "client.properties"),
		"TROUPE_NEW_PASSWORD": "secret-1"}}
	l := localPorts{port}
	ann := perfTest{t, map[string]string{"TROUPE_BOOTSTRAP": l.address(1, 0), "TROUPE_USER": "ann", "TROUPE_PASSWORD": "secret-1",
		"TROUPE_TLS_CA": filepath.Join(dir, "tls", "ca.pem")}}
	admin.want("user add ann")
	for _, operation := range []string{"Delete", "Create", "Write", "Read"} {
		ann.want(briefPerf, "the operation "+operation+" is denied", "needs Create, Write, Read and Delete", "exit 1")
		admin.wantNoTopicLeft()
		admin.want("acl add ann " + strings.ToLower(operation) + " --topic troupe-perf- --prefix")
	}
	ann.want(briefPerf+"--producers 1", "Throughput")
	ann.env["TROUPE_CLIENT_CONFIG"] = filepath.Join(t.TempDir(), "scram.properties")
	if err := os.WriteFile(ann.env["TROUPE_CLIENT_CONFIG"], []byte(scramOfAnn), 0o600); err != nil {
		t.Fatal(err)
	}
	ann.want(briefPerf+"throughput --producers 1", "Throughput")
	admin.wantNoTopicLeft()
	admin.want("acl add ann delete --deny --topic troupe-perf- --prefix")
	if out := ann.want(briefPerf, "the operation Delete is denied", "exit 1"); strings.Contains(out, "measuring") {
		t.Errorf("got %s, want no records in a topic that can't be deleted", out)
	}
}

func TestPerfRejectsInvalidFlagsBeforeItConnects(t *testing.T) {
	p := perfTest{t, map[string]string{"TROUPE_BOOTSTRAP": "invalid://"}}
	for line, want := range map[string]string{
		"orders":                                "want latency or throughput",
		"throughput --rate 5":                   "--rate has no effect",
		"latency --producers 2":                 "no effect on the latency",
		"--rate 0":                              "invalid --rate: got 0",
		"--replication-factor -1":               "invalid --replication-factor",
		"--duration 0s":                         "invalid --duration",
		"--set retention.bytes=1GB":             "invalid retention.bytes",
		"--acks 0":                              "invalid --acks",
		"--record-size 8":                       "want a size from 16",
		"--batch-size off":                      "invalid --batch-size",
		"--partitions 1000 --batch-size 512KiB": "is too large",
	} {
		p.want("perf "+line, want, "exit 2")
	}
}
