//go:build e2e

package links

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/tcpproxy"
)

// awaitProblem waits until a link reports a problem with a text in it.
func (s *site) awaitProblem(link, want string) {
	s.t.Helper()
	poll.NoError(s.t, func() error {
		if got := s.status(link).Problems; !strings.Contains(strings.Join(got, "\n"), want) {
			return fmt.Errorf("got the problems %q, want %q in one", got, want)
		}
		return nil
	})
}

func TestLinkTakesNothingFromAnotherClusterAtItsSourcesAddress(t *testing.T) {
	p := startPair(t, 1)
	east, west := visit(t, p.East), visit(t, p.West)
	_, err := east.admin.AlterClientQuotas(east.ctx(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("ann")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1 << 20}}}})
	check(t, err)
	east.create(orders, 1)
	west.link("create", "dr", "--from", east.kafka)
	hasQuota := func() error {
		quotas, err := west.admin.DescribeClientQuotas(west.ctx(), false, nil)
		return errors.Join(err, equal("the number of quotas", len(quotas), 1))
	}
	poll.NoError(t, hasQuota)
	west.awaitFollowing("dr", orders)

	node := p.East.Node(1)
	node.Kill()
	node.Wipe()
	node.Start()
	visit(t, p.East).create("foreign", 1)
	west.awaitProblem("dr", "leads to cluster")
	check(t, hasQuota())
	if got := west.status("dr").Topics; len(got) != 1 || got[0].State != linkapi.Following {
		t.Errorf("got the topics %+v, want only %s, which has not failed", got, orders)
	}
}

// The source returns from a snapshot of its disk, and grows to the ends of the copies again. One link has failed over, and one was paused.
func TestEqualEndsDoNotHideThatTheSourceHasOtherRecords(t *testing.T) {
	p := startPair(t, 1)
	east, west, node, snapshot := visit(t, p.East), visit(t, p.West), p.East.Node(1), t.TempDir()
	opened, paused := linkTopic("opened", east, west), linkTopic("paused", east, west)
	check(t, node.Stop())
	check(t, os.CopyFS(snapshot, os.DirFS(node.Dir)))
	node.Start()
	for _, name := range []string{opened, paused} {
		east.produce(name, "copied")
		west.awaitValues(name, "a", "copied")
		west.link("pause", name)
	}
	node.Kill()
	check(t, errors.Join(os.RemoveAll(node.Dir), os.CopyFS(node.Dir, os.DirFS(snapshot))))
	node.Start()
	east = visit(t, p.East)
	east.produce(opened, "other")
	east.produce(paused, "other")

	west.link("resume", paused)
	west.awaitFailure(paused, paused, "different records")
	if got := west.status(paused).Topics[0].LagRecords; got != nil {
		t.Errorf("got a lag of %d records for a copy that has diverged, want it unknown", *got)
	}

	west.link("failover", opened, "--yes")
	west.awaitTopic(opened, opened, "lacks one record", func(s linkapi.TopicStatus) bool { return s.Source != nil && s.Source.Ahead == 1 })
	west.link(reversing("failback", opened, east)...)
	forks := east.status(opened).Forks
	check(t, equal("the number of forks", len(forks), 1))
	east.awaitValues(forks[0].Fork, "a", "other")
	east.awaitValues(opened, "a", "copied")
}

// Each partition gets one batch, which takes ten seconds of the limit. All of them at once would stall the link for two minutes.
func testSlowRate(t *testing.T, east, west *site) {
	const name, partitions = "throttled", 12
	east.create(name, partitions)
	producer := east.connect(kgo.ProducerBatchCompression(kgo.NoCompression()))
	for p := range int32(partitions) {
		value := make([]byte, 100<<10)
		rand.Read(value)
		check(t, producer.ProduceSync(east.ctx(), &kgo.Record{Topic: name, Partition: p, Value: value}).FirstErr())
	}
	west.link("create", name, "--from", east.kafka, "--topic", name, "--max-rate", "10KiB")
	west.awaitProblem(name, "--max-rate delays")
	west.awaitTopic(name, name, "still lacks records", func(s linkapi.TopicStatus) bool { return s.LagRecords != nil && *s.LagRecords > 0 })
}

func testRecreatedOriginalIsAllAhead(t *testing.T, east, west *site) {
	name := linkTopic("replaced", east, west)
	west.link("failover", name, "--yes")
	east.deleteTopic(name)
	east.create(name, 1)
	east = &site{t: t, kafka: east.kafka}
	east.client = east.connect() // the former one knows the topic by its id
	east.produce(name, "other")
	west.awaitTopic(name, name, "is one offset behind its original", func(s linkapi.TopicStatus) bool {
		return s.Source != nil && s.Source.Ahead == 1
	})
}

func testSwitchoverNeedsAnUpgradedTarget(t *testing.T, east, west *site) {
	name := linkTopic("outdated", east, west)
	proxy := tcpproxy.HTTP(west.http)
	proxy.ModifyResponse = func(r *http.Response) error { // release 0.3.0 reports no level
		body, err := io.ReadAll(r.Body)
		defer r.Body.Close()
		r.Body = io.NopCloser(strings.NewReader(strings.ReplaceAll(string(body), "feature_level", "unknown_field")))
		return err
	}
	server := httptest.NewServer(proxy)
	defer server.Close()
	older := *west
	older.http = server.Listener.Addr().String()
	contains(t, older.linkFails(reversing("switchover", name, east)...), "below feature level 12", "nothing was changed")
	east.produce(name, "still open")
}
