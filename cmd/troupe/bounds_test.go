package main

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/nats/protocol"
)

func TestBoundsHoldInEveryProtocol(t *testing.T) {
	t.Parallel()
	natsAddress := fmt.Sprint("127.0.0.1:", freePort(t))
	n := spawn(t, filepath.Join(t.TempDir(), "data"), "--memory", "64MiB", "--http", "127.0.0.1:0", "--nats", natsAddress)
	dir := t.TempDir()
	env := map[string]string{"TROUPE_BOOTSTRAP": n.addr(), "TROUPE_OPERATOR": n.address("http")}
	run := func(line string, want ...string) {
		t.Helper()
		expectParts(t, runShell(t, env, "record\n", strings.Fields(strings.ReplaceAll(line, "DIR", dir))...), want...)
	}
	run("topic create shop.old --set segment.ms=100", "not exit")
	run("bounds set shop.* partitions=1", "without a wildcard", "exit 2")
	run("bounds set shop. segment.ms=1h.. retention.ms=..1d", "set 2 bounds", "the default of retention.ms, 604800000, is outside",
		"segment.ms is exceeded already by shop.old", "not exit")
	run("bounds set shop. partitions=4", "set 1 bound", "not warning")
	run("bounds set hr. stored.state.percent=60", "has no effect until", "not adds up")
	run("bounds set hr.eu. stored.state.percent=50", "not adds up")
	run("bounds set ops. stored.state.percent=60", "adds up to 120")
	for _, prefix := range []string{"hr.", "hr.eu.", "ops."} {
		run("bounds remove "+prefix, "not exit")
	}
	run("topic create shop.a --set retention.ms=1h", "not exit")
	run("bounds list", "shop.   partitions    4           2", "3600000..   100..604800000      shop.old")
	run("topic alter shop.a --unset retention.ms", "got the default", "POLICY_VIOLATION")
	run("topic fork shop.old shop.fork", "the bounds of prefix shop.", "exit 1")
	run("produce shop.auto", "`troupe topic create shop.auto` names the cause", "exit 1")
	run("produce shop.a", "not exit")
	run("topic backup shop.a --to DIR/a", "not exit")
	run("topic restore DIR/a --as shop.b", "not exit")

	const cause = "the bounds of prefix shop. allow at most 86400000"
	response, err := http.Post("http://"+n.address("http")+"/events/shop.auto", "application/json", strings.NewReader("1"))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	expectParts(t, response.Status+string(body), "422", cause)
	conn, err := nats.Connect("nats://"+natsAddress, nats.Timeout(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	reply, err := conn.Request(protocol.PublishSubject("shop.auto"), nil, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	expectParts(t, string(reply.Data), "POLICY_VIOLATION", cause)

	run("bounds remove shop. segment.bytes", "nothing to remove: prefix shop. has no bound segment.bytes", "not exit")
	run("bounds remove shop. partitions segment_bytes", "invalid bound", "exit 2")
	run("bounds remove shop.", "removed 3 bounds")
	run("produce shop.auto", "not exit")
	run("topic create big -p 9000 --validate-only", "warning: with topic big", "can be created", "not exit")
	run("cluster config --set partitions.memory.check=true", "not exit")
	run("topic alter shop.a -p 9000", "POLICY_VIOLATION", "exit 1")
}
