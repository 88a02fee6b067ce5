//go:build e2e

package links

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

// linkWithGroup links a topic with the values a and b in each of two partitions. Its groups have read only the first a.
func linkWithGroup(name string, east, west *site, groups ...string) {
	east.create(name, 2)
	for _, value := range []string{"a", "b"} {
		for p := range int32(2) {
			check(east.t, east.client.ProduceSync(east.ctx(), &kgo.Record{Topic: name, Partition: p, Value: []byte(value)}).FirstErr())
		}
	}
	for _, group := range groups {
		check(east.t, east.admin.CommitAllOffsets(east.ctx(), group, offsetIn(name, 1, "in the source")))
	}
	west.link("create", name, "--from", east.kafka, "--topic", name)
	west.awaitFollowing(name, name)
	for _, group := range groups {
		poll.NoError(east.t, func() error { return west.hasCommitted(group, name, 1) })
	}
}

// hasOffsets compares all offsets of a group, as PARTITION:OFFSET:METADATA. It leaves out the metadata that members commit.
func (s *site) hasOffsets(group string, want ...string) error {
	offsets, err := s.admin.FetchOffsets(s.ctx(), group)
	var got []string
	for _, o := range offsets.Sorted() {
		if o.Metadata != "in the source" {
			o.Metadata = ""
		}
		got = append(got, fmt.Sprintf("%d:%d:%s", o.Partition, o.At, o.Metadata))
	}
	return errors.Join(err, equal("the offsets of "+group, got, want))
}

// join starts a member that commits the unread records, and stays.
func (s *site) join(group, topic string, unread int) *kgo.Client {
	member := s.connect(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())
	for unread > 0 {
		records := franz.Poll(s.t, member, unread).Records()
		check(s.t, member.CommitRecords(s.ctx(), records...))
		unread -= len(records)
	}
	return member
}

func testSwitchoverAfterATest(t *testing.T, east, west *site) {
	const name, own, handMoved = "tried", "tried-own", "tried-moved"
	linkWithGroup(name, east, west, name, handMoved)
	test := west.join(name, name, 3)
	west.join(handMoved, name, 3)
	west.join(own, name, 4)
	contains(t, west.linkFails(reversing("switchover", name, east)...), "group tried, tried-moved has members here", "nothing was changed")
	test.Close()
	east.succeed("group", "delete", handMoved)
	west.link(reversing("switchover", name, east)...)
	check(t, errors.Join(west.hasOffsets(name, "0:1:in the source"), west.hasOffsets(own, "0:2:", "1:2:"),
		west.hasOffsets(handMoved, "0:2:", "1:2:")))
}

func testFailoverAfterATest(t *testing.T, east, west *site) {
	const name, own, moved, gone, barrier = "probed", "probed-own", "probed-moved", "probed-gone", "probed-barrier"
	linkWithGroup(name, east, west, name, moved, gone)
	migration{t, east, west}.run("move probed --group " + moved)
	test := west.join(name, name, 3)
	for group, unread := range map[string]int{moved: 3, gone: 3, own: 4} {
		west.join(group, name, unread)
	}
	east.succeed("group", "delete", gone)
	check(t, east.admin.CommitAllOffsets(east.ctx(), name, offsetIn(name, 0, "in the source"))) // which the link can't copy
	east.commit(barrier, name, 1)
	poll.NoError(t, func() error { return west.hasCommitted(barrier, name, 1) })
	east.commit(barrier, name, 2) // the first copy may be from a list of groups that is older than the deletion
	poll.NoError(t, func() error { return west.hasCommitted(barrier, name, 2) })

	west.link("pause", name)
	poll.NoError(t, func() error { // a failover does not wait for slow coordinators
		said, _ := west.try("failover", name, "--dry-run")
		return equal("whether the test is rejected in "+said, strings.Contains(said, `group "probed" has members here`), true)
	})
	west.rejectsProducers(name)
	planned := west.link("failover", name, "--dry-run", "--accept-loss")
	contains(t, planned, "would set back to the offsets of the source: group probed\n", `group "probed" HAS MEMBERS HERE`, "kgo")
	check(t, west.hasOffsets(name, "0:2:", "1:2:"))
	said := west.link("failover", name, "--yes", "--accept-loss")
	poll.NoError(t, func() error { return west.hasOffsets(name, "0:0:in the source") })
	for _, group := range []string{own, moved, gone} {
		check(t, west.hasOffsets(group, "0:2:", "1:2:"))
	}

	west.produce(name, "c")
	check(t, test.CommitRecords(west.ctx(), franz.Poll(t, test, 1).Records()...))
	test.Close()
	west.resetAsAdvised(said, "HAS MEMBERS HERE")
	check(t, west.hasOffsets(name, "0:0:", "1:0:"))
	west.resetAsAdvised(said, "if it has moved here and is no test")
	check(t, west.hasOffsets(name, "0:2:", "1:2:"))
}

// The metadata of all partitions together is too long for one entry of the ledger.
func testFailoverKeepsLongMetadata(t *testing.T, east, west *site) {
	const name, partitions = "annotated", 20
	east.create(name, partitions)
	var inSource, ofTest kadm.Offsets
	for p := range int32(partitions) {
		inSource.Add(kadm.Offset{Topic: name, Partition: p, LeaderEpoch: -1, Metadata: fmt.Sprintf("%4000d", p)})
		ofTest.Add(kadm.Offset{Topic: name, Partition: p, At: 1, LeaderEpoch: -1})
	}
	check(t, east.admin.CommitAllOffsets(east.ctx(), name, inSource))
	west.link("create", name, "--from", east.kafka, "--topic", name)
	hasThoseOfTheSource := func() error {
		here, err := west.admin.FetchOffsets(west.ctx(), name)
		same := 0
		for p, want := range inSource[name] {
			if got := here[name][p]; got.At == want.At && got.Metadata == want.Metadata {
				same++
			}
		}
		return errors.Join(err, equal("the partitions with the source's offset and metadata", same, partitions))
	}
	poll.NoError(t, hasThoseOfTheSource)
	west.link("pause", name)
	check(t, west.admin.CommitAllOffsets(west.ctx(), name, ofTest))
	west.link("failover", name, "--yes", "--accept-loss")
	poll.NoError(t, hasThoseOfTheSource)
}

// resetAsAdvised runs the `troupe group reset` of the only warning that has some words.
func (s *site) resetAsAdvised(output, words string) {
	s.t.Helper()
	advice := regexp.MustCompile(words+".*`troupe (group reset .*)`:\n((?:\\S+,\\d+,\\d+\n)+)").FindAllStringSubmatch(output, -1)
	check(s.t, equal("the number of such warnings in "+output, len(advice), 1))
	file := filepath.Join(s.t.TempDir(), "offsets.csv")
	check(s.t, os.WriteFile(file, []byte(advice[0][2]), 0o600))
	s.succeed(strings.Fields(strings.Replace(advice[0][1], "FILE", file, 1))...)
}

// The groups have read only one topic in the source. The others fail over before it and after it, and so does another link of
// that source in between.
func testFailoverOfTopicsThatOnlyATestHasRead(t *testing.T, east, west *site) {
	const name, early, late, queue, own = "peeked", "peeked-early", "peeked-late", "peeked-queue", "peeked-own"
	topics := []string{early, name, late}
	for _, topic := range topics {
		east.create(topic, 1)
		east.produce(topic, "a", "b")
	}
	east.commit(name, name, 1)
	poll.NoError(t, func() error { return overview.SetShareStarts(east.ctx(), east.admin, queue, offsetIn(name, 1, "")) })
	west.link("create", name, "--from", east.kafka, "--topic", name+"*")
	const other = "beside-peeked"
	east.create(other, 1)
	east.produce(other, "a")
	west.link("create", other, "--from", east.kafka, "--topic", other)
	west.awaitValues(other, "a")
	hasStarts := func(want ...string) error {
		states := kafkaclient.ReadShareStates(west.ctx(), west.client, []string{queue})[queue]
		var got []string
		for _, o := range states.Starts.Sorted() {
			got = append(got, fmt.Sprint(o.Topic, ":", o.At))
		}
		return errors.Join(states.Err, equal("the start offsets", got, want))
	}
	poll.NoError(t, func() error { return errors.Join(west.hasCommitted(name, name, 1), hasStarts(name+":1")) })
	for _, topic := range []string{early, late} {
		west.awaitValues(topic, "a", "b")
		west.commit(name, topic, 2)
		west.commit(own, topic, 2)
		check(t, overview.SetShareStarts(west.ctx(), west.admin, queue, offsetIn(topic, 2, "")))
	}
	contains(t, west.link("failover", name, "--topic", early, "--yes"), early+",0,2")
	poll.NoError(t, func() error {
		return errors.Join(west.hasOffsets(name, "0:1:", "0:2:"), hasStarts(name+":1", late+":2"))
	})
	check(t, overview.SetShareStarts(west.ctx(), west.admin, queue, offsetIn(early, 1, ""))) // the application's own progress
	west.link("failover", name, "--topic", name, "--yes")
	west.link("failover", other, "--yes")
	west.link("failover", name, "--yes")
	poll.NoError(t, func() error { return errors.Join(west.hasOffsets(name, "0:1:"), hasStarts(name+":1", early+":1")) })
	check(t, west.hasOffsets(own, "0:2:", "0:2:"))
}

func testFailoverBesideTestWorkers(t *testing.T, east, west *site) {
	const name = "sampled"
	east.create(name, 1)
	east.produce(name, "a")
	poll.NoError(t, func() error { return overview.SetShareStarts(east.ctx(), east.admin, name, offsetIn(name, 0, "")) })
	west.link("create", name, "--from", east.kafka, "--topic", name)
	hasStart := func(want int) error {
		states := kafkaclient.ReadShareStates(west.ctx(), west.client, []string{name})[name]
		start, exists := states.Starts.Lookup(name, 0)
		return errors.Join(states.Err, equal("the start offset", fmt.Sprint(start.At, exists), fmt.Sprint(want, true)))
	}
	poll.NoError(t, func() error { return hasStart(0) })
	worker := west.connect(kgo.ShareGroup(name), kgo.ConsumeTopics(name))
	franz.Poll(t, worker, 1)
	worker.MarkAcks(kgo.AckAccept)
	check(t, worker.FlushAcks(west.ctx()))
	poll.NoError(t, func() error { return hasStart(1) })
	west.link("failover", name, "--yes")
	west.awaitProblem(name, "it has workers here: stop them")
	worker.Close()
	poll.NoError(t, func() error {
		return errors.Join(hasStart(0), equal("the problems", west.status(name).Problems, []string{}))
	})
}

func testMarkerIsNoUseOfTheSource(t *testing.T, east, west *site) {
	name := linkTopic("interrupted", east, west)
	producer := east.begin(name, "aborted")
	west.link("failover", name, "--yes")
	isAhead := func(offsets int64) func(linkapi.TopicStatus) bool {
		return func(t linkapi.TopicStatus) bool { return t.Source != nil && t.Source.Ahead == offsets }
	}
	west.awaitTopic(name, name, "lacks the record", isAhead(1))
	check(t, producer.EndTransaction(east.ctx(), kgo.TryAbort))
	west.awaitTopic(name, name, "lacks its marker, too", isAhead(2))
	west.link(reversing("failback", name, east)...)
}

func testFailbackBesideMembers(t *testing.T, east, west *site) {
	name := linkTopic("attended", east, west)
	west.awaitValues(name, "a")
	member := east.join(name, name, 1)
	west.link("failover", name, "--yes")
	contains(t, west.linkFails(reversing("failback", name, east)...), "group attended has members", "wait for their session timeout")
	member.Close()
	west.link(reversing("failback", name, east)...)
}

// The proxy gives the node the API of release 0.9.0, which rejects accept_loss and does not report a check.
func testFailbackWithoutTheCheck(t *testing.T, east, west *site) {
	name := linkTopic("unchecked", east, west)
	west.link("failover", name, "--yes")
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		status, response := west.request(r.Method, r.URL.RequestURI(), strings.ReplaceAll(string(body), `"accept_loss"`, `"unknown"`))
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_, _ = io.WriteString(w, strings.ReplaceAll(response, `"checked"`, `"unknown"`))
	}))
	defer proxy.Close()
	earlier := *west
	earlier.http = proxy.Listener.Addr().String()
	contains(t, earlier.linkFails(reversing("failback", name, east)...), "has not checked", "upgrade the nodes", "nothing was changed")
	contains(t, earlier.link(reversing("failback", name, east, "--accept-loss")...), "has not checked")
	east.rejectsProducers(name)
}

// Both groups have members in the standby. Those of the application have moved there after the source was lost.
func TestFailoverWaitsForTestsButNotForApplicationsThatHaveFled(t *testing.T) {
	p := startPair(t, 1)
	east, west := visit(t, p.East), visit(t, p.West)
	const name, application, tested, barrier = "fled", "fled-application", "fled-tested", "fled-barrier"
	linkWithGroup(name, east, west, application, tested)
	test := west.join(tested, name, 3)
	isRejected := func() error { // a failover does not wait for slow coordinators
		said, _ := west.try("failover", name, "--dry-run")
		return equal("whether only the test is rejected in "+said,
			strings.Contains(said, `group "fled-tested" has members here`) && !strings.Contains(said, application), true)
	}
	poll.NoError(t, isRejected)
	for offset := range 2 { // the first copy may be from a round that is older than the test
		east.commit(barrier, name, int64(offset+1))
		poll.NoError(t, func() error { return west.hasCommitted(barrier, name, int64(offset+1)) })
	}

	p.East.KillAll()
	west.join(application, name, 3)
	poll.NoError(t, isRejected)
	test.Close()
	contains(t, west.link("failover", name, "--yes"), "open to producers: "+name)
}

func TestFailbackNeedsAConfirmationIfItCannotSeeTheSourcesClients(t *testing.T) {
	p := startPair(t, 1)
	east, west := visit(t, p.East), visit(t, p.West)
	const name = "unseen"
	east.create(name, 1)
	var isCut atomic.Bool
	front := startFront(t, east.kafka, func(q kmsg.Request) kmsg.Response {
		if isCut.Load() && q.Key() == kmsg.Metadata.Int16() {
			return &kmsg.MetadataResponse{} // without nodes
		}
		return nil
	})
	west.link("create", name, "--from", front.address)
	west.awaitFollowing(name, name)
	west.link("failover", name, "--yes")
	isCut.Store(true)
	const unknown = "whether the source is still in use is unknown"
	contains(t, west.linkFails(reversing("failback", name, east)...), unknown, "nothing was changed")
	east.produce(name, "still open")
	contains(t, west.link(reversing("failback", name, east, "--accept-loss")...), unknown)
	east.rejectsProducers(name)
}

// awaitUnknownLag waits until the lag in records is unknown, while that in seconds is known, in the commands, the console and the metrics.
func (s *site) awaitUnknownLag(link, topic string) {
	s.t.Helper()
	s.awaitTopic(link, topic, "has only a lag in seconds", func(t linkapi.TopicStatus) bool {
		return t.LagRecords == nil && t.LagSeconds != nil
	})
	contains(s.t, s.link("status", link), " unknown ")
	var page struct {
		Records *int64   `json:"lag_records"`
		Seconds *float64 `json:"lag_seconds"`
	}
	check(s.t, json.Unmarshal([]byte(s.get("/console/api/links/"+link)), &page))
	check(s.t, equal("whether the console has each lag", []bool{page.Records != nil, page.Seconds != nil}, []bool{false, true}))
	poll.NoError(s.t, func() error {
		return equal("whether there is each metric", s.hasLagMetrics(link, topic), []bool{false, true})
	})
}

func (s *site) hasLagMetrics(link, topic string) []bool {
	metrics, labels := s.get("/metrics"), fmt.Sprintf("{link=%q,topic=%q}", link, topic)
	return []bool{strings.Contains(metrics, "link_lag_records"+labels), strings.Contains(metrics, "link_lag_seconds"+labels)}
}

func testLagOfAPausedLink(t *testing.T, east, west *site) {
	name := linkTopic("resting", east, west)
	west.link("pause", name)
	west.awaitUnknownLag(name, name)
	west.link("resume", name)
	poll.NoError(t, func() error {
		return equal("whether there is each metric", west.hasLagMetrics(name, name), []bool{true, true})
	})
}

func TestTopicThatIsCopiedAnewKeepsItsReplicationFactor(t *testing.T) {
	p := startPair(t, 2, cluster.Set("default.replication.factor", "1"))
	east, west := visit(t, p.East), visit(t, p.West)
	hasTwoReplicas := func() {
		east.awaitFollowing("dr", orders)
		listed, err := kadm.NewClient(east.connect()).ListTopics(east.ctx(), orders)
		check(t, errors.Join(err, equal("the replication factor", listed[orders].Partitions.NumReplicas(), 2)))
	}
	_, err := east.admin.CreateTopic(east.ctx(), 1, 2, nil, orders)
	check(t, err)
	west.link("create", "dr", "--from", east.kafka)
	west.awaitFollowing("dr", orders)
	west.link("pause", "dr")
	grown, err := east.admin.UpdatePartitions(east.ctx(), 2, orders) // so that a failback can't rewind it
	check(t, errors.Join(err, grown.Error()))
	west.link("failover", "dr", "--yes")
	contains(t, west.link(reversing("failback", "dr", east)...), "may lack any of them")
	hasTwoReplicas()

	deleted := east.status("dr").Topics[0].ID
	east.deleteTopic(orders)
	east.awaitTopic("dr", orders, "is another topic", func(t linkapi.TopicStatus) bool { return t.ID != deleted })
	hasTwoReplicas()
}
