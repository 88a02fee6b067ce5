//go:build e2e

package links

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/test/tcpproxy"
)

// stateOf returns the versions of a link, which every change increases.
func stateOf(link string, sites ...*site) (state string) {
	for _, s := range sites {
		state += fmt.Sprintf("[version %d]", s.status(link).Version)
	}
	return state
}

// rehearse runs a command with --dry-run, then in earnest, and then again. Only the second run may change the link in either cluster.
// It returns the output of that one.
func (s *site) rehearse(other *site, args ...string) string {
	s.t.Helper()
	link := args[1]
	before := stateOf(link, s, other)
	contains(s.t, s.link(append(slices.Clone(args), "--dry-run")...), "would ")
	check(s.t, equal("the link after "+args[0]+" --dry-run", stateOf(link, s, other), before))
	out := s.link(args...)
	contains(s.t, out, "done: ")
	after := stateOf(link, s, other)
	contains(s.t, s.link(args...), "nothing to change")
	check(s.t, equal("the link after the second "+args[0], stateOf(link, s, other), after))
	return out
}

var forkOfOrders = regexp.MustCompile(`orders-unreplicated-\w+`)

// This test follows docs/recover/link-runbook.md.
func TestRunbookMovesClientsAndRecoversRecords(t *testing.T) {
	p := startPair(t, 1)
	east, west := visit(t, p.East), visit(t, p.West)
	east.create(orders, 2)
	east.create("idle", 1)
	east.produce(orders, "a", "b")
	west.rehearse(east, "create", "dr", "--from", east.kafka)
	west.rehearse(east, "pause", "dr")
	contains(t, west.linkFails(reversing("switchover", "dr", east)...), "nothing was changed")
	west.rehearse(east, "resume", "dr")
	west.awaitFollowing("dr", orders, "idle")
	contains(t, west.linkFails(reversing("failback", "dr", east)...), "no topic of link dr has failed over")
	east.commit(billing, orders, 2)
	p.AwaitCopied(orders)

	p.Cut()
	east.produce(orders, "lost")
	east.commit(billing, orders, 3)
	p.East.KillAll()
	west.awaitUnknownLag("dr", orders)
	contains(t, west.linkFails("failover", "dr"), "Type the name of the link", "nothing was changed")
	west.rejectsProducers(orders)
	west.rehearse(west, "failover", "dr", "--yes")
	check(t, west.hasCommitted(billing, orders, 2))
	west.produce(orders, "c", "d")

	p.East.StartAll()
	p.Heal()
	west.awaitTopic("dr", orders, "has 1 more offset in the source", func(t linkapi.TopicStatus) bool {
		return t.Source != nil && t.Source.Ahead == 1 && !t.Source.Written
	})
	contains(t, west.linkFails(reversing("switchover", "dr", east)...), "run `troupe link failback` first")
	contains(t, east.linkFails(reversing("failback", "dr", west)...), "has failed over in the other cluster")
	out := west.rehearse(east, reversing("failback", "dr", east)...)
	contains(t, out, "orders-unreplicated-", "0:2 1:0")
	contains(t, east.link("list"), "dr", "following")
	east.awaitValues(forkOfOrders.FindString(out), "a", "b", "lost")
	east.awaitValues(orders, "a", "b", "c", "d")
	east.rejectsProducers(orders)
	check(t, equal("the forks", len(east.status("dr").Forks), 1))

	east.awaitFollowing("dr", orders, "idle")
	east.rehearse(west, reversing("switchover", "dr", west)...)
	contains(t, east.linkFails(reversing("switchover", "dr", west, "--cancel")...), "reversed already")
	check(t, east.hasCommitted(billing, orders, 2)) // not 3, which would skip c
	west.rejectsProducers(orders)
	east.produce(orders, "e")
	west.awaitValues(orders, "a", "b", "c", "d", "e")
	west.awaitCopy(orders, east)

	west.rehearse(east, "delete", "dr")
	west.rejectsProducers(orders)
}

func TestInterruptedSwitchover(t *testing.T) {
	tests := map[string]func(t *testing.T, east, west *site){
		"opens the source again at a signal":      testSignalOpensTheSource,
		"awaits its request at a signal":          testSignalDuringDemote,
		"opens the source again after max-pause":  testLongPauseOpensTheSource,
		"is cancelled after a kill after demote":  testKilledSwitchoverIsCancelled,
		"is not cancelled once the target's open": testPromotedSwitchoverIsNotCancelled,
		"is ended by a failover in the source":    testFailoverOpensAClosedSource,
		"reports a source that was opened again":  testReopenedSourceIsReported,
		"reports a topic that came too late":      testLateTopicIsReported,
		"reports a link that was deleted":         testDeletedLinkIsReported,
		"carries a reset of offsets back":         testResetOffsetsComeBack,
	}
	for _, step := range []linkapi.Action{linkapi.Demote, linkapi.Promote, linkapi.Follow, linkapi.Release} {
		tests["is finished after a kill after "+string(step)] = func(t *testing.T, east, west *site) {
			name := linkTopic("after-"+string(step), east, west)
			killAfter(step, name, east, west)
			if step == linkapi.Demote || step == linkapi.Promote {
				east.pausesProducers(name)
			} else {
				east.rejectsProducers(name)
			}
			finishSwitchover(name, east, west, "a")
		}
	}
	share(t, startPair(t, 1), tests)
}

// linkTopic creates a topic with the value "a", and a link of that name for it.
func linkTopic(name string, east, west *site, configs ...string) string {
	east.t.Helper()
	east.create(name, 1, configs...)
	east.produce(name, "a")
	west.link("create", name, "--from", east.kafka, "--topic", name)
	west.awaitFollowing(name, name)
	return name
}

// finishSwitchover switches over, and checks that the values stay and that the link is reversed.
func finishSwitchover(name string, east, west *site, values ...string) {
	east.t.Helper()
	west.link(reversing("switchover", name, east)...)
	west.produce(name, "last")
	east.rejectsProducers(name)
	east.awaitValues(name, append(values, "last")...)
	east.awaitCopy(name, west)
	check(east.t, equal("the version of the link in its former target", west.status(name).Version, 0))
}

// killAfter runs a switchover through proxies, and kills it when a step has been taken, before it gets the response.
func killAfter(step linkapi.Action, link string, east, west *site) {
	t := east.t
	t.Helper()
	taken := make(chan struct{}, 1)
	source, target := *east, *west
	for _, s := range []*site{&source, &target} {
		proxy := tcpproxy.HTTP(s.http)
		proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
		proxy.ModifyResponse = func(r *http.Response) error {
			if path.Base(r.Request.URL.Path) == string(step) && hasTaken(step, link, east, west) {
				taken <- struct{}{}
				<-r.Request.Context().Done()
			}
			return nil
		}
		server := httptest.NewServer(proxy)
		defer server.Close()
		s.http = server.Listener.Addr().String()
	}
	var out strings.Builder
	cmd := target.command(reversing("switchover", link, &source)...)
	cmd.Stdout, cmd.Stderr = &out, &out
	check(t, cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case <-taken:
		check(t, cmd.Process.Kill())
		<-ended
	case err := <-ended:
		t.Fatalf("the switchover: got the end %v, want the step %s:\n%s", err, step, &out)
	}
}

// hasTaken tells a step from its dry run, and from a request that is pending.
func hasTaken(step linkapi.Action, link string, east, west *site) bool {
	switch step {
	case linkapi.Demote:
		out, _ := east.try("status", link)
		return strings.Contains(out, string(linkapi.Closed))
	case linkapi.Promote:
		out, _ := west.try("status", link)
		return strings.Contains(out, string(linkapi.FailedOver))
	}
	return true
}

// isAsBefore checks that the source takes producers, and that the link copies them.
func isAsBefore(name string, east, west *site, values ...string) {
	east.t.Helper()
	east.produce(name, "again")
	west.awaitValues(name, append(values, "again")...)
	west.awaitFollowing(name, name)
	west.rejectsProducers(name)
}

func testKilledSwitchoverIsCancelled(t *testing.T, east, west *site) {
	name := linkTopic("cancelled", east, west)
	killAfter(linkapi.Demote, name, east, west)
	east.pausesProducers(name)
	status, response := east.request(http.MethodPost, "/events/"+name, "{}")
	contains(t, fmt.Sprint(status, response), "503", msg.PausedByLink)
	transactional := east.connect(kgo.TransactionalID(name))
	check(t, transactional.BeginTransaction())
	contains(t, fmt.Sprint(transactional.ProduceSync(east.ctx(), &kgo.Record{Topic: name}).FirstErr()), "INVALID_RECORD")
	west.rejectsProducers(name)
	west.awaitProblem(name, "NO CLUSTER TAKES PRODUCERS")
	contains(t, east.link("status", name), "run it again if it was interrupted")
	contains(t, east.linkFails("resume", name), "not finished")
	contains(t, east.linkFails("delete", name), "not finished")
	west.rehearse(east, reversing("switchover", name, east, "--cancel")...)
	isAsBefore(name, east, west, "a")
	finishSwitchover(name, east, west, "a", "again")
}

func testPromotedSwitchoverIsNotCancelled(t *testing.T, east, west *site) {
	name := linkTopic("promoted", east, west)
	killAfter(linkapi.Promote, name, east, west)
	west.produce(name, "b")
	contains(t, west.linkFails(reversing("switchover", name, east, "--cancel")...), "can only be finished")
	east.pausesProducers(name)
	before := stateOf(name, east, west)
	west.link(reversing("switchover", name, east, "--dry-run")...)
	check(t, equal("the link after --dry-run", stateOf(name, east, west), before))
	finishSwitchover(name, east, west, "a", "b")
}

func testFailoverOpensAClosedSource(t *testing.T, east, west *site) {
	name := linkTopic("stranded", east, west)
	killAfter(linkapi.Demote, name, east, west)
	east.link("failover", name, "--yes")
	isAsBefore(name, east, west, "a")
	finishSwitchover(name, east, west, "a", "again")
}

func testSignalOpensTheSource(t *testing.T, east, west *site) {
	name := linkTopic("signalled", east, west)
	producer := east.begin(name, "slow")
	cmd := west.command(reversing("switchover", name, east)...)
	stderr, err := cmd.StderrPipe()
	check(t, err)
	check(t, cmd.Start())
	said, signalled := "", false
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		if said += lines.Text() + "\n"; !signalled && strings.Contains(said, "has an open transaction") {
			signalled = true
			check(t, cmd.Process.Signal(os.Interrupt))
		}
	}
	if err := cmd.Wait(); err == nil {
		t.Fatalf("the switchover: got success, want an error:\n%s", said)
	}
	contains(t, said, "the switchover is cancelled")
	check(t, producer.EndTransaction(east.ctx(), kgo.TryCommit))
	isAsBefore(name, east, west, "a", "slow")
}

// The request that closes the source arrives after the signal, and the command must not end before it has undone that.
func testSignalDuringDemote(t *testing.T, east, west *site) {
	name := linkTopic("overtaken", east, west)
	arrived, pass := make(chan struct{}, 1), make(chan struct{})
	proxy := tcpproxy.HTTP(east.http)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body) // the source rejects a part
		if path.Base(q.URL.Path) == string(linkapi.Demote) && !bytes.Contains(body, []byte("dry_run")) {
			select {
			case arrived <- struct{}{}:
			default:
			}
			<-pass
		}
		q.Body = io.NopCloser(bytes.NewReader(body))
		proxy.ServeHTTP(w, q.WithContext(t.Context()))
	}))
	defer server.Close()
	producer := east.begin(name, "slow") // so that it can't finish, however late it handles the signal
	var out strings.Builder
	cmd := west.command(reversing("switchover", name, &site{http: server.Listener.Addr().String()})...)
	cmd.Stdout, cmd.Stderr = &out, &out
	check(t, cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case <-arrived:
	case err := <-ended:
		t.Fatalf("the switchover: got the end %v, want a request to demote:\n%s", err, &out)
	}
	time.AfterFunc(time.Second, func() { close(pass) })
	check(t, cmd.Process.Signal(os.Interrupt))
	<-ended
	server.Close() // waits for the request
	contains(t, out.String(), "the switchover is cancelled")
	check(t, producer.EndTransaction(east.ctx(), kgo.TryCommit))
	isAsBefore(name, east, west, "a", "slow")
}

// On a busy machine the link may be too far behind to begin. The error names the open transaction if the link has seen it.
func testLongPauseOpensTheSource(t *testing.T, east, west *site) {
	name := linkTopic("slow", east, west)
	producer := east.begin(name, "slow")
	out := west.linkFails(reversing("switchover", name, east, "--max-pause", "3s")...)
	if !strings.Contains(out, "has not caught up") && !strings.Contains(out, "in the source shows it; nothing was changed") {
		contains(t, out, "longer than --max-pause", "the switchover is cancelled")
	}
	check(t, producer.EndTransaction(east.ctx(), kgo.TryAbort))
	isAsBefore(name, east, west, "a")
}

func testReopenedSourceIsReported(t *testing.T, east, west *site) {
	name := linkTopic("reopened", east, west)
	killAfter(linkapi.Promote, name, east, west)
	east.link("failover", name, "--yes")
	contains(t, west.linkFails(reversing("switchover", name, east)...), "failback")
	east.produce(name, "east")
	west.produce(name, "west")
	west.link(reversing("failback", name, east, "--accept-loss")...)
	east.awaitValues(name, "a", "west")
}

func testLateTopicIsReported(t *testing.T, east, west *site) {
	const name = "tardy"
	east.create(name, 1)
	east.produce(name, "a")
	west.link("create", name, "--from", east.kafka, "--topic", name+"*")
	west.awaitFollowing(name, name)
	killAfter(linkapi.Promote, name, east, west)
	west.link("pause", name) // or it might copy the topic in time
	east.create(name+"-too", 1)
	contains(t, west.linkFails(reversing("switchover", name, east)...), "the link is reversed, except", name+"-too")
	west.produce(name, "b")
	east.awaitValues(name, "a", "b")
}

func testDeletedLinkIsReported(t *testing.T, east, west *site) {
	name := linkTopic("deleted", east, west)
	killAfter(linkapi.Demote, name, east, west)
	west.link("delete", name)
	contains(t, west.linkFails(reversing("switchover", name, east)...), "the other cluster is closed")
	east.link("failover", name, "--yes")
	east.produce(name, "b")
}

func testResetOffsetsComeBack(t *testing.T, east, west *site) {
	name := linkTopic("replayed", east, west)
	east.consume(name, name, 1)
	west.link(reversing("switchover", name, east)...)
	check(t, west.hasCommitted(name, name, 1))
	west.commit(name, name, 0)
	east.awaitFollowing(name, name)
	east.link(reversing("switchover", name, west)...)
	check(t, east.hasCommitted(name, name, 0))
}
