package controller

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

var linkedConfigs = map[string]string{msg.StoredBatchesConfig: "true", msg.ImportSourceConfig: "east/id", msg.LinkNameConfig: "dr",
	msg.LinkPathConfig: "east"}

// linkTest is a cluster with the link dr, which copies into the topic orders.
type linkTest struct {
	*testing.T
	s      *coreTest
	orders msg.TopicID
}

func newLinkTest(t *testing.T) *linkTest {
	l := &linkTest{T: t, s: newLeadingCore("d")}
	l.want("creating the topic", l.create(topic("orders", 1)), nil)
	orders, _ := l.s.core.image.Topic("orders")
	l.orders = orders.ID
	l.want("creating the link", l.alter(msg.AlterLink{Link: msg.ClusterLink{Name: "dr"},
		Topics: []msg.LinkedConfigs{{ID: l.orders, Configs: linkedConfigs}}}), nil)
	return l
}

func (l *linkTest) want(doing string, got error, want *kerr.Error) {
	l.Helper()
	if want == nil && got != nil || want != nil && msg.Code(got) != want.Code {
		l.Fatalf("%s: got %v, want %v", doing, got, want)
	}
}

func (l *linkTest) wantConfigs(when string, want map[string]string) {
	l.Helper()
	if got := l.s.core.image.Overrides(msg.TopicResource, "orders"); !maps.Equal(got, want) {
		l.Errorf("%s: got the configs %v, want %v", when, got, want)
	}
}

func (l *linkTest) link() msg.ClusterLink {
	link, _ := l.s.core.image.Link("dr")
	return *link
}

func (l *linkTest) alter(q msg.AlterLink) error { return l.s.decideOne(l.T, &q) }

func (l *linkTest) create(q *msg.CreateTopics) error {
	l.want("the request for topics", l.s.decideOne(l.T, q), nil)
	return q.Topics[0].Err
}

// configure changes the configs of orders, with the operations of the scripts.
func (l *linkTest) configure(replace bool, ops string) error {
	a := altered(strings.Fields("topic orders " + ops))
	a.Replace = replace
	l.want("the request for configs", l.s.decideOne(l.T, &msg.AlterConfigs{Resources: []*msg.AlteredResource{a}}), nil)
	return a.Err
}

// note gives a topic a state in the link.
func (l *linkTest) note(name string, entry msg.LinkTopic) {
	link := l.link()
	link.Topics = map[string]msg.LinkTopic{name: entry}
	l.want("changing the link", l.alter(msg.AlterLink{Link: link}), nil)
}

func TestLinkChangesOnlyAtItsPresentVersion(t *testing.T) {
	l := newLinkTest(t)
	stale, open := l.link(), []msg.LinkedConfigs{{ID: l.orders}}
	l.want("the first change", l.alter(msg.AlterLink{Link: stale}), nil)
	for name, q := range map[string]msg.AlterLink{
		"a second change":           {Link: stale, Topics: open},
		"a deletion":                {Link: stale, Topics: open, Delete: true},
		"a creation":                {Link: msg.ClusterLink{Name: "dr"}, Topics: open},
		"a later version":           {Link: msg.ClusterLink{Name: "dr", Version: stale.Version + 2}, Topics: open},
		"a change of a missing one": {Link: msg.ClusterLink{Name: "other", Version: 1}, Topics: open},
	} {
		l.want(name, l.alter(q), kerr.InvalidUpdateVersion)
	}
	l.wantConfigs("after the rejected changes", linkedConfigs)
	if got, want := l.link().Version, stale.Version+1; got != want {
		t.Errorf("got version %d, want %d", got, want)
	}
}

func TestLinkAndItsTopicsChangeTogetherOrNotAtAll(t *testing.T) {
	l := newLinkTest(t)
	l.want("setting another config", l.configure(false, "set retention.ms:=5"), nil)
	link, open := l.link(), msg.LinkedConfigs{ID: l.orders, Configs: map[string]string{msg.ImportSourceConfig: "new", "segment.ms": "9"}}
	l.want("with a deleted topic", l.alter(msg.AlterLink{Link: link, Topics: []msg.LinkedConfigs{open, {ID: msg.TopicID{9}}}}),
		kerr.UnknownTopicID)
	l.want("without it", l.alter(msg.AlterLink{Link: link, Topics: []msg.LinkedConfigs{open}}), nil)
	l.wantConfigs("after the topic was opened", map[string]string{msg.ImportSourceConfig: "new", "retention.ms": "5"})
}

func TestNumberOfLinksIsLimited(t *testing.T) {
	l := newLinkTest(t)
	for n := 1; n < maxLinks; n++ {
		l.want(fmt.Sprint("link ", n), l.alter(msg.AlterLink{Link: msg.ClusterLink{Name: fmt.Sprint(n)}}), nil)
	}
	another := msg.AlterLink{Link: msg.ClusterLink{Name: "another"}}
	l.want("one too many", l.alter(another), kerr.PolicyViolation)
	l.want("a change at the limit", l.alter(msg.AlterLink{Link: l.link()}), nil)
	l.want("a deletion", l.alter(msg.AlterLink{Link: l.link(), Delete: true}), nil)
	l.want("a link without a name", l.alter(msg.AlterLink{}), kerr.InvalidRequest)
	l.want("a creation after the deletion", l.alter(another), nil)
}

func TestConfigsOfACopyAreFixedWhileItsLinkExists(t *testing.T) {
	l := newLinkTest(t)
	for key, value := range linkedConfigs {
		for _, ops := range []string{"set " + key + ":=false", "delete " + key} {
			l.want(ops, l.configure(false, ops), kerr.PolicyViolation)
		}
		l.want("replacing "+key, l.configure(true, "set "+key+":=false"), kerr.PolicyViolation)
		l.want("repeating "+key, l.configure(false, "set "+key+":="+value), nil)
	}
	l.want("replacing all configs", l.configure(true, "set retention.ms:=5"), nil)
	want := maps.Clone(linkedConfigs)
	want["retention.ms"] = "5"
	l.wantConfigs("after all were replaced", want)

	l.want("deleting the link", l.alter(msg.AlterLink{Link: l.link(), Delete: true}), nil)
	l.wantConfigs("after the link was deleted", want)
	l.want("opening the copy of a deleted link", l.configure(false, "set accept.stored.batches:=false"), nil)
}

func TestOnlyItsLinkCreatesARewindingTopic(t *testing.T) {
	l := newLinkTest(t)
	l.note("payments", msg.LinkTopic{State: msg.TopicRewinding, ID: msg.TopicID{9}})
	q := topic("payments", 1)
	l.want("an ordinary topic", l.create(q), kerr.PolicyViolation)
	for _, c := range []struct {
		link string
		want *kerr.Error
	}{{"other", kerr.PolicyViolation}, {"dr", nil}} {
		q = topic("payments", 1)
		q.Topics[0].Configs = map[string]*string{msg.LinkNameConfig: &c.link}
		l.want("a copy of link "+c.link, l.create(q), c.want)
	}
}

// A cancelled switchover deletes the reverse link, and the next one creates it again. A late request of the first must not match it.
func TestLinkThatIsCreatedAgainRepeatsNoVersion(t *testing.T) {
	l := newLinkTest(t)
	for range 20 {
		l.want("a change", l.alter(msg.AlterLink{Link: l.link()}), nil)
	}
	deleted := l.link()
	l.want("the deletion", l.alter(msg.AlterLink{Link: deleted, Delete: true}), nil)
	l.want("the creation", l.alter(msg.AlterLink{Link: msg.ClusterLink{Name: "dr"}}), nil)
	if got := l.link().Version; got <= deleted.Version {
		t.Errorf("got version %d, want more than %d", got, deleted.Version)
	}
}

func TestTopicGetsNoPartitionsWhileItsLinkIsReversed(t *testing.T) {
	for state, want := range map[msg.LinkTopicState]*kerr.Error{
		msg.TopicClosed: kerr.PolicyViolation, msg.TopicRewinding: kerr.PolicyViolation, msg.TopicFailedOver: nil,
	} {
		l := newLinkTest(t)
		grow := func(count int32) error {
			q := &msg.CreatePartitions{Topics: []*msg.ExpandedTopic{{Name: "orders", Count: count, ByLink: true}}}
			l.want("the request for partitions", l.s.decideOne(t, q), nil)
			return q.Topics[0].Err
		}
		l.note("orders", msg.LinkTopic{State: state, ID: msg.TopicID{9}})
		l.want(fmt.Sprint("an earlier topic with the name is ", state), grow(2), nil)
		l.note("orders", msg.LinkTopic{State: state, ID: l.orders})
		l.want(fmt.Sprint("the topic is ", state), grow(3), want)
	}
}

func TestLedgerOfLinksIsNeverAFork(t *testing.T) {
	l, fork := newLinkTest(t), topic("__troupe_link", 1)
	fork.Topics[0].Prepared = &msg.PreparedTopic{}
	l.want("a fork", l.create(fork), kerr.PolicyViolation)
	l.want("an empty topic", l.create(topic("__troupe_link", 1)), nil)
}
