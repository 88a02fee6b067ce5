package importer

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetchedPartitions returns the partitions of a topic whose last fetch has succeeded.
func fetchedPartitions(name string, id byte, count int32) (all []*partition) {
	t := &topic{name: name, shared: &shared{}}
	t.places.Store(&places{from: kadm.TopicDetail{ID: kadm.TopicID{id}}})
	for n := range count {
		p := newPartition(t, n, n)
		p.fetchedAt = time.Unix(1, 0)
		all = append(all, p)
	}
	return all
}

// checkRequest compares the session's id and epoch, and the offsets of the partitions that a request names.
func checkRequest(t *testing.T, when string, q *kmsg.FetchRequest, want string) {
	t.Helper()
	var got strings.Builder
	fmt.Fprintf(&got, "%d/%d", q.SessionID, q.SessionEpoch)
	for _, topic := range q.Topics {
		fmt.Fprintf(&got, " %s#%d", topic.Topic, topic.TopicID[0])
		for _, p := range topic.Partitions {
			fmt.Fprintf(&got, " %d@%d", p.Partition, p.FetchOffset)
		}
	}
	if got.String() != want {
		t.Errorf("%s: got the request %q, want %q", when, &got, want)
	}
}

func TestFetchSessionNamesOnlyPartitionsThatHaveMoved(t *testing.T) {
	var s session
	due, granted := append(fetchedPartitions("a", 1, 2), fetchedPartitions("b", 2, 1)...), &kmsg.FetchResponse{SessionID: 7}
	checkRequest(t, "at first", s.request(due, 1), "0/0 a#1 1@0 b#2 0@0 a#1 0@0")
	s.advance(granted)
	checkRequest(t, "while idle", s.request(due, 0), "7/1")
	s.advance(granted)
	due[1].ahead = 5
	due[2].start.Store(9)
	checkRequest(t, "after records, and after retention", s.request(due, 0), "7/2 a#1 1@5 b#2 0@9")
	s.advance(granted)
	due[1].ahead = 0
	checkRequest(t, "after a failed write", s.request(due, 0), "7/3 a#1 1@0")
}

func TestFetchSessionBeginsAgainWithAFullRequest(t *testing.T) {
	type fetcher struct {
		session
		due []*partition
	}
	for want, changes := range map[string]map[string]func(*fetcher){
		"7/0 a#1 0@0 1@0": {
			"a reset":             func(l *fetcher) { l.reset() },
			"a partition's error": func(l *fetcher) { l.due[1].fetchFailed() },
			"the last epoch":      func(l *fetcher) { l.epoch = math.MaxInt32; l.advance(&kmsg.FetchResponse{SessionID: 7}) },
		},
		"0/0 a#1 0@0 1@0":     {"no session is granted": func(l *fetcher) { l.advance(&kmsg.FetchResponse{}) }},
		"7/0 a#1 0@0":         {"a partition leaves": func(l *fetcher) { l.due = l.due[:1] }},
		"7/0 a#1 0@0 b#0 0@0": {"a partition is replaced": func(l *fetcher) { l.due[1] = fetchedPartitions("b", 0, 1)[0] }},
		"7/0 a#3 0@0 1@0": {"the topic gets another id": func(l *fetcher) {
			l.due[0].topic.places.Store(&places{from: kadm.TopicDetail{ID: kadm.TopicID{3}}})
		}},
	} {
		for name, change := range changes {
			l := &fetcher{due: fetchedPartitions("a", 1, 2)}
			l.request(l.due, 0)
			l.advance(&kmsg.FetchResponse{SessionID: 7})
			change(l)
			checkRequest(t, name, l.request(l.due, 0), want)
		}
	}
}

func TestFetchSessionFindsOnlyItsPartitionsByNameOrID(t *testing.T) {
	var s session
	due := append(fetchedPartitions("a", 1, 2), fetchedPartitions("b", 2, 1)...)
	s.request(due, 0)
	s.advance(&kmsg.FetchResponse{SessionID: 7})
	s.request(due[1:], 0)
	for _, c := range []struct {
		name   string
		id     byte
		number int32
		want   *partition
	}{{"a", 0, 1, due[1]}, {"", 1, 1, due[1]}, {"", 2, 0, due[2]}, {"a", 0, 0, nil}, {"", 1, 0, nil}, {"b", 0, 1, nil}} {
		if got := s.find(&kmsg.FetchResponseTopic{Topic: c.name, TopicID: kadm.TopicID{c.id}}, c.number); got != c.want {
			t.Errorf("partition %d of topic %q with id %d: got %v, want %v", c.number, c.name, c.id, got, c.want)
		}
	}
}
