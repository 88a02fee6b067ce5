//go:build e2e

package links

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/mirror/waves"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

// dyingConn reports the moments before and after it sends a request.
type dyingConn struct {
	net.Conn
	dies func(moment string) bool
}

func (c dyingConn) Write(request []byte) (int, error) {
	key := kmsg.Key(binary.BigEndian.Uint16(request[4:]))
	if c.dies("before " + key.Name()) {
		return 0, net.ErrClosed
	}
	n, err := c.Conn.Write(request)
	c.dies("after " + key.Name())
	return n, err
}

// open runs a command in this process, and fails its requests at the moments for which dies is true.
func (m migration) open(dies func(moment string) bool) *waves.Migration {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return dyingConn{conn, dies}, err
	}
	source := func(_ context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
		return franz.NewClient(m.old.options(append(opts, kgo.Dialer(dial))...)...)
	}
	admin := func(_ context.Context, method, path string, request, response any) error {
		step, _, _ := strings.Cut(path[strings.LastIndex(path, "/")+1:], "?")
		if dies("before " + step) {
			return net.ErrClosed
		}
		body, _ := json.Marshal(request)
		status, text := m.here.request(method, path, string(body))
		if dies("after "+step) || status != http.StatusOK {
			return errors.New(text)
		}
		return json.Unmarshal([]byte(text), response)
	}
	run, err := waves.Open(m.here.ctx(), waves.Options{Admin: admin, Waiting: func(string) {},
		Clusters: importer.Options{Source: source, Target: m.here.client, Timeout: time.Minute, Clock: clock.System()}})
	check(m.t, err)
	return run
}

// dieAt runs the way back of an application until a moment, after which it sends nothing more.
func (m migration) dieAt(name, last string) {
	m.t.Helper()
	m.dieWith(name, last, waves.BackOptions{})
}

func (m migration) dieWith(name, last string, o waves.BackOptions) {
	m.t.Helper()
	o.Confirm = func(waves.Result) error { return nil }
	ctx, die := context.WithCancel(m.here.ctx())
	defer die()
	dies := func(moment string) bool {
		if moment == last {
			die()
		}
		return ctx.Err() != nil
	}
	run := m.open(dies)
	defer run.Close()
	_, err := run.Back(ctx, []string{name}, o)
	if err == nil || !errors.Is(ctx.Err(), context.Canceled) {
		m.t.Fatalf("got %v, want an interruption %s", err, last)
	}
}

func testInterruptedWayBack(t *testing.T, old, here *site) {
	const name = "shaky"
	old.create(name, 3)
	old.commit(name, name, 0)
	m := follow(t, old, here, name, name)
	m.run("move shaky --topic shaky --group shaky")
	var positions kadm.Offsets
	for n := range int32(9) {
		r := &kgo.Record{Topic: name, Partition: n / 3, Value: fmt.Append(nil, n),
			Headers: []kgo.RecordHeader{{Key: "id", Value: []byte("x")}}}
		check(t, here.client.ProduceSync(here.ctx(), r).FirstErr())
		positions.AddOffset(name, r.Partition, 1, -1)
	}
	check(t, here.admin.CommitAllOffsets(here.ctx(), name, positions))

	m.dieAt(name, "before EndTxn")
	m.refuses("move shaky", "is on its way back")
	m.run("back shaky --dry-run", "as of a killed run: 3;")
	m.run("back shaky --cancel", "as of a killed run: 3;")
	here.produce(name, "after the cancellation")
	want := here.read(name)
	for _, moment := range []string{"after close", "after EndTxn", "before TxnOffsetCommit", "before EndTxn", "before OffsetCommit"} {
		m.dieAt(name, moment)
	}
	m.refuses("back shaky --cancel", "has records of application shaky already")
	m.run("back shaky --dry-run", "as of a killed run: 9;")
	m.dieAt(name, "after rewind")
	m.run("back shaky --yes")

	committed, err := old.admin.FetchOffsets(old.ctx(), name)
	check(t, err)
	for p, got := range old.read(name) {
		check(t, equal("the group's offset", committed[name][int32(p)].At, got.entries[1].offset))
		for n := range got.entries {
			got.entries[n].offset = int64(n)
		}
		check(t, sameEntries(name, got.entries, want[p].entries))
	}
	here.awaitCopy(name, old)
}

func testReopenedWayBack(t *testing.T, old, here *site) {
	const name = "reopened"
	old.create(name, 1)
	m := follow(t, old, here, name, name)
	m.run("move reopened --topic reopened")
	here.produce(name, "returned")
	m.dieAt(name, "before rewind")
	here.link("failover", linkapi.WayBackPrefix+name, "--yes")
	here.produce(name, "stranded")
	m.refuses("back reopened --yes", "a failover has opened reopened here again")
	here.deleteTopic(name)
	m.run("back reopened --yes")
	here.awaitValues(name, "returned")
}

func testInterruptedMove(t *testing.T, old, here *site) {
	const name = "busy"
	old.create(name, 1)
	old.commit(name, name, 0)
	m := follow(t, old, here, name, name)
	move := func(dies func(moment string) bool) string {
		run := m.open(dies)
		defer run.Close()
		_, err := run.Move(here.ctx(), name, importer.Usage{Topics: []string{name}, Groups: []string{name}})
		return fmt.Sprint(err)
	}
	contains(t, move(func(moment string) bool {
		if moment == "after abort" { // the group is frozen now
			old.produce(name, "late")
		}
		return false
	}), "topic busy is still written in the source", "stays in the source")
	old.commit(name, name, 1)
	poll.NoError(t, func() error { return here.hasCommitted(name, name, 1) })

	old.produce(name, "last")
	old.commit(name, name, 2)
	contains(t, move(func(moment string) bool {
		return moment == "after promote" && here.status(name).Topics[0].State == linkapi.FailedOver
	}), "the move is not finished")
	m.refuses("back busy --yes", "finish `troupe migrate move busy` first")
	m.run("move busy")
	check(t, here.hasCommitted(name, name, 2))

	contains(t, here.linkFails("resume", name, "--topic", name, "--yes"), "migrate back")
	here.link("failover", name, "--yes")
	contains(t, here.link("resume", name), "migrate back")
	here.produce(name, "still open")

	here.deleteTopic(name)
	here.awaitWarning(name, "topic busy is not copied again")
	here.create(name, 1)
	here.produce(name, "after the reset")
	here.link("create", name, "--from", old.kafka, "--topic", name, "--replace") // it rejects a topic that is in the way
	here.deleteTopic(name)
	m.run("back busy", "give up the move")
	here.awaitCopy(name, old)
}

func testGracefulInterrupt(t *testing.T, old, here *site) {
	const name = "stopped"
	old.create(name, 1)
	m := follow(t, old, here, name, name)
	m.run("move stopped --topic stopped")
	here.produce(name, slices.Repeat([]string{strings.Repeat("x", 16<<10)}, 2)...) // each fills a first transaction
	ctx, interrupt := context.WithCancelCause(here.ctx())
	defer interrupt(nil)
	run := m.open(func(moment string) bool {
		if moment == "after Produce" {
			interrupt(waves.ErrInterrupted)
		}
		return false
	})
	defer run.Close()
	_, err := run.Back(ctx, []string{name}, waves.BackOptions{Confirm: func(waves.Result) error { return nil }})
	contains(t, fmt.Sprint(err), "interrupted", "run the command again")
	m.run("back stopped --yes")
	got := old.read(name)
	check(t, errors.Join(equal("the records", len(got[0].entries), 2), equal("the end with two markers", endsOf(got), []int{4})))
}
