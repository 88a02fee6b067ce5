package console

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

func following(name string, records int64, seconds float64) linkapi.TopicStatus {
	return linkapi.TopicStatus{Topic: name, State: linkapi.Following, LagRecords: &records, LagSeconds: &seconds}
}

func TestAListedLinkStaysSmallAndBeginsWithWhatNeedsAttention(t *testing.T) {
	var s linkapi.Status
	for i := range 10_000 {
		name := fmt.Sprintf("t%04d", i)
		s.Topics = append(s.Topics, following(name, 2, float64(i)/10_000))
		s.Problems, s.Forks = append(s.Problems, strings.Repeat("é", 2000)), append(s.Forks, msg.LinkFork{Topic: name})
	}
	s.Topics = append(s.Topics, following("slow", 5, 90),
		linkapi.TopicStatus{Topic: "broken", State: linkapi.Failed, Failure: strings.Repeat("x", 1<<20)},
		linkapi.TopicStatus{Topic: "written", State: linkapi.FailedOver, Source: &msg.ReturnedTopic{Written: true}})
	l := describeLink(&s).brief()
	var first []string
	for _, topic := range l.Topics[:5] {
		first = append(first, topic.Topic)
	}
	if want := []string{"written", "broken", "slow", "t0000", "t0001"}; !slices.Equal(first, want) {
		t.Errorf("got the topics %v first, want %v", first, want)
	}
	got := fmt.Sprint(l.TopicCount, l.ProblemCount, l.ForkCount, l.Failed, l.Written, *l.LagRecords, *l.LagSeconds)
	if want := "10003 10000 10000 1 1 20005 90"; got != want {
		t.Errorf("topics, problems, forks, failed, written and lag: got %s, want %s", got, want)
	}
	if text, err := json.Marshal(l); err != nil || len(text) > 16<<10 {
		t.Errorf("got %d bytes and error %v, want at most 16 KiB", len(text), err)
	}
}

func TestTheLagOfALinkIsUnknownIfThatOfATopicIs(t *testing.T) {
	for name, topics := range map[string][]linkapi.TopicStatus{
		"one is unknown": {following("a", 1, 1), {Topic: "b", State: linkapi.Following}},
		"none follows":   {{Topic: "a", State: linkapi.FailedOver}},
	} {
		if l := describeLink(&linkapi.Status{Topics: topics}); l.LagRecords != nil || l.LagSeconds != nil {
			t.Errorf("%s: got a lag in records: %v, and in seconds: %v, want neither", name, l.LagRecords != nil, l.LagSeconds != nil)
		}
	}
}

func TestPageOfALinkHasItsWarningsAndConsumers(t *testing.T) {
	l := describeLink(&linkapi.Status{Warnings: []string{"no schemas"}, Consumers: []linkapi.Consumer{{Group: "billing"}}})
	if got, want := fmt.Sprint(l.Warnings, l.Consumers), "[no schemas] [billing]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
