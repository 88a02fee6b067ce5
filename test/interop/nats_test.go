//go:build e2e

package interop

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
)

// python runs a script with nats-py.
func python(t *testing.T, script string, args ...string) string {
	t.Helper()
	long.NeedPython(t, "nats")
	return shell(t, "", "python3", append([]string{"testdata/" + script}, args...)...)
}

// javascript runs a script with nats.js.
func javascript(t *testing.T, script string, args ...string) string {
	t.Helper()
	long.NeedJavaScript(t, "@nats-io/transport-node", "ws")
	return shell(t, "", "node", append([]string{"testdata/" + script}, args...)...)
}

// polyglot is a node that serves Kafka and NATS clients.
type polyglot struct {
	kcat
	tcp, webSocket string // URLs
}

func startPolyglot(t *testing.T) polyglot {
	t.Helper()
	free := ports.Free(t, 2)
	tcp, webSocket := free[0], free[1]
	k := startKcat(t, process.Args("--nats", tcp, "--nats-websocket", webSocket, "--set", "offsets.topic.num.partitions=4"))
	return polyglot{k, "nats://" + tcp, "ws://" + webSocket}
}

func lines(text string) []string { return strings.Split(strings.TrimSpace(text), "\n") }

func (p polyglot) check(who string, got, want []string) {
	p.t.Helper()
	if strings.Join(got, "|") != strings.Join(want, "|") {
		p.t.Errorf("%s got %q, want %q", who, got, want)
	}
}

// The members of one group use three languages and two protocols, one after the other. Each continues where the previous
// one has committed.
func TestAGroupOfThreeLanguages(t *testing.T) {
	p := startPolyglot(t)
	var in strings.Builder
	want := make([]string, 12)
	for i := range want {
		fmt.Fprintf(&in, "k%d:v%d\n", i, i)
		want[i] = fmt.Sprintf("%d k%d v%d x", i, i, i)
	}
	p.run(in.String(), "-P", "-t", "spoken", "-p", "0", "-K", ":", "-H", "trace=x")
	p.check("nats-py", lines(python(t, "member.py", p.tcp, "polyglot", "spoken", "4")), want[:4])
	p.check("nats.js", lines(javascript(t, "member.js", p.tcp, "polyglot", "spoken", "3")), want[4:7])
	p.check("nats.js by WebSocket", lines(javascript(t, "member.js", p.webSocket, "polyglot", "spoken", "2")), want[7:9])
	p.check("kcat", lines(p.run("", "-G", "polyglot", "-c", "3", "-f", "%o %k %s x\n", "-X", "auto.offset.reset=earliest", "spoken")),
		want[9:])
}

// What is published in two languages by NATS is one log for a Kafka client.
func TestKcatReadsWhatNATSClientsPublish(t *testing.T) {
	p := startPolyglot(t)
	p.run("first:0\n", "-P", "-t", "told", "-p", "0", "-K", ":", "-H", "trace=kcat") // which makes the topic
	p.check("nats-py", lines(python(t, "publish.py", p.tcp, "told", "2")), []string{"1", "2"})
	p.check("nats.js", lines(javascript(t, "publish.js", p.tcp, "told", "2")), []string{"3", "4"})
	p.check("nats.js by WebSocket", lines(javascript(t, "publish.js", p.webSocket, "told", "1")), []string{"5"})
	got := lines(p.run("", "-C", "-t", "told", "-p", "0", "-o", "beginning", "-e", "-f", "%o %k %s %h\n"))
	p.check("kcat", got, []string{
		"0 first 0 trace=kcat", "1 k0 v0 trace=python", "2 k1 v1 trace=python", "3 k0 v0 trace=javascript", "4 k1 v1 trace=javascript",
		"5 k0 v0 trace=javascript",
	})
}
