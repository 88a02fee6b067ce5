package producer

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

// world has a producer for the topic t with one partition, whose leader responds as a script says.
type world struct {
	*Producer
	mu sync.Mutex
	// script has the errors of the next attempts. After these, attempts succeed.
	script []error
	// attempts describes them as VALUES/PRODUCER.SEQUENCE.
	attempts []string
	ids, end int64
}

// errSilent in a script means that the response is lost.
var errSilent = errors.New("silent")

// errEach in a script has an error for each record. Those with nil are appended.
type errEach []error

func (errEach) Error() string { return "each" }

func newWorld(t *testing.T, script ...error) *world {
	image, w := metadatatest.New(t).Topic("t", msg.TopicID{1}, 1).Image(), &world{script: script}
	w.Producer = New(Options{
		Image:      func() *metadata.Image { return image },
		Leadership: func(msg.TopicPartition) msg.Leadership { return msg.Leadership{Leader: 1} },
		Append:     w.append, Configs: validate.NewConfigs(1, nil), Clock: clock.System(),
		ProducerID: func(f func(int64, error)) {
			w.mu.Lock()
			w.ids++
			id := w.ids
			w.mu.Unlock()
			f(id, nil)
		},
	})
	return w
}

func (w *world) append(_ string, q msg.AppendRecords, timeout time.Duration, done func(msg.AppendedRecords, error)) {
	b, values := record.Batch(q.Batches), ""
	for r := range b.Records() {
		values += string(r.Value[:1])
	}
	w.mu.Lock()
	w.attempts = append(w.attempts, fmt.Sprintf("%s/%d.%d", values, b.ProducerID(), b.BaseSequence()))
	a, err := msg.AppendedRecords{Base: w.end, AppendTime: -1}, error(nil)
	if len(w.script) > 0 {
		err, w.script = w.script[0], w.script[1:]
	}
	if err == nil {
		w.end += int64(b.Count())
	}
	if each, is := err.(errEach); is {
		for _, err := range each {
			if a.Records = append(a.Records, msg.AppendedRecord{Offset: w.end, Err: err}); err == nil {
				w.end++
			}
		}
		err = nil
	}
	w.mu.Unlock()
	if err == errSilent {
		time.AfterFunc(timeout, func() { done(a, kerr.RequestTimedOut) })
		return
	}
	done(a, err)
}

// begin publishes a record for each letter. In capitals they have ids, B is as large as a batch, and x is from the distant future.
func (w *world) begin(letters string) (*Publication, chan string) {
	var records []model.Outgoing
	for _, letter := range strings.Split(letters, "") {
		r := model.Outgoing{Record: record.Record{Value: []byte(letter)}, Partition: model.AnyPartition}
		switch letter {
		case "B":
			r.Value = []byte(strings.Repeat(letter, maxBatchBytes))
		case "x":
			r.Timestamp = 1 << 60
		}
		if letters == strings.ToUpper(letters) {
			r.ID = letter
		}
		records = append(records, r)
	}
	got := make(chan string, 1)
	p := w.Begin(auth.Anonymous, "t", records, 30*time.Second, func(all []model.Published, err error) {
		if err != nil {
			all = []model.Published{{Err: err}}
		}
		var texts []string
		for _, one := range all {
			if texts = append(texts, fmt.Sprint(one.Offset)); one.Err != nil {
				texts[len(texts)-1] = model.ErrorOf(one.Err).Name
			}
		}
		got <- strings.Join(texts, " ")
	})
	p.Send(nil)
	return p, got
}

func TestBatchesAreRepeatedWithoutDuplicatesAndInOrder(t *testing.T) {
	for name, c := range map[string]struct {
		script                       []error
		requests, outcomes, attempts string
	}{
		"a retry keeps its sequence number, and later batches wait": {
			[]error{errSilent, kerr.LeaderNotAvailable, kerr.ThrottlingQuotaExceeded, kerr.NotLeaderForPartition},
			"aBc", "0 1 2", "a/1.0 a/1.0 a/1.0 a/1.0 a/1.0 B/1.1 c/1.2"},
		"an unknown outcome stays unknown, and its producer is not used again": {
			[]error{errSilent, kerr.NotEnoughReplicas}, "a b", "REQUEST_TIMED_OUT, 0", "a/1.0 a/1.0 b/2.0"},
		"nor is it after a failed disk":        {[]error{kerr.KafkaStorageError}, "a b", "KAFKA_STORAGE_ERROR, 0", "a/1.0 b/2.0"},
		"a certain failure keeps the producer": {[]error{kerr.NotEnoughReplicas}, "a b", "NOT_ENOUGH_REPLICAS, 0", "a/1.0 b/1.0"},
		"a forgotten producer is replaced": {
			[]error{nil, kerr.LeaderNotAvailable, kerr.UnknownProducerID}, "a b", "0, 1", "a/1.0 b/1.1 b/1.1 b/2.0"},
		"unless it may have appended the batch": {
			[]error{nil, errSilent, kerr.OutOfOrderSequenceNumber}, "a b", "0, REQUEST_TIMED_OUT", "a/1.0 b/1.1 b/1.1"},
		"an invalid record spoils no other": {[]error{kerr.InvalidTimestamp}, "axb", "0 INVALID_TIMESTAMP 1", "axb/1.0 ab/1.0"},
		"a batch that is too large is halved": {
			[]error{kerr.MessageTooLarge, kerr.MessageTooLarge}, "abc", "MESSAGE_TOO_LARGE 0 1", "abc/1.0 a/1.0 bc/1.0"},
		"records with ids need no producer": {
			[]error{errSilent, kerr.FencedLeaderEpoch}, "AC", "0 1", "AC/-1.-1 AC/-1.-1 AC/-1.-1"},
		"an overtaken record stays failed": {[]error{errEach{kerr.LeaderNotAvailable, nil}}, "AC", "LEADER_NOT_AVAILABLE 0", "AC/-1.-1"},
		"an invalid record that is overtaken prevents no retry of later ones": {
			[]error{errEach{kerr.MessageTooLarge, nil, kerr.NotEnoughReplicasAfterAppend}, nil, errEach{kerr.MessageTooLarge}},
			"ACD", "MESSAGE_TOO_LARGE 0 1", "ACD/-1.-1 D/-1.-1 A/-1.-1"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, c.script...)
				var outcomes []string
				for _, letters := range strings.Fields(c.requests) {
					_, got := w.begin(letters)
					outcomes = append(outcomes, <-got)
				}
				if got := strings.Join(outcomes, ", "); got != c.outcomes {
					t.Errorf("got outcomes %s, want %s", got, c.outcomes)
				}
				if got := strings.Join(w.attempts, " "); got != c.attempts {
					t.Errorf("got attempts %s, want %s", got, c.attempts)
				}
			})
		})
	}
}

func TestLeaderWithoutRoomGetsFewAttempts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, slices.Repeat([]error{kerr.ThrottlingQuotaExceeded}, 1000)...)
		if _, got := w.begin("a"); <-got != "THROTTLING_QUOTA_EXCEEDED" || len(w.attempts) < 30 || len(w.attempts) > 40 {
			t.Errorf("got %d attempts in 30 s, want a throttled request after about one a second", len(w.attempts))
		}
	})
}

func TestBatchForATopicThatIsImportedIsNotHalved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, kerr.InvalidRecord)
		image := w.o.Image()
		topic, _ := image.Topic("t")
		w.o.Configs.Topic(image, topic).StoredBatches = true
		if _, got := w.begin("ab"); <-got != "INVALID_RECORD INVALID_RECORD" || len(w.attempts) != 1 {
			t.Errorf("got attempts %v, want one, which is rejected", w.attempts)
		}
	})
}

func TestRequestThatEndsKeepsNothingAndSendsNoMore(t *testing.T) {
	for name, end := range map[string]func(*world, *Publication){
		"timeout": func(*world, *Publication) {},
		"cancel":  func(_ *world, p *Publication) { p.Cancel() },
		"close":   func(w *world, _ *Publication) { w.Close(kerr.BrokerNotAvailable) },
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, errSilent, errSilent, errSilent, errSilent, errSilent, errSilent)
			p, got := w.begin("aB")
			synctest.Wait()
			end(w, p)
			outcome := <-got
			time.Sleep(time.Minute)
			synctest.Wait()
			held := w.publishing.InUse()
			if outcome != "REQUEST_TIMED_OUT REQUEST_TIMED_OUT" || w.end != 0 || p.records != nil || held+len(w.running) > 0 {
				t.Errorf("%s: got %s, %d appended, %d bytes held, want two timeouts and nothing", name, outcome, w.end, held)
			}
		})
	}
}

func TestRecordsWithoutAnOutcomeNameTheirPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one := model.Outgoing{Record: record.Record{Value: make([]byte, maxBatchBytes)}}
		var got []model.Published
		p := newWorld(t, errSilent).Begin(auth.Anonymous, "t", []model.Outgoing{one, one}, time.Minute,
			func(all []model.Published, _ error) { got = all })
		p.Send(nil)
		synctest.Wait()
		p.Cancel()
		for i, cause := range []error{errInFlight, errNotSent} {
			if want := "publishing to partition 0 of t: " + cause.Error(); fmt.Sprint(got[i].Err) != want {
				t.Errorf("record %d: got %v, want %s", i, got[i].Err, want)
			}
		}
		time.Sleep(time.Minute) // until the attempt has timed out
	})
}

func TestRequestWaitsForRoomAmongTheUnacknowledged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		share, overdraft := w.publishing.For(auth.Anonymous), w.publishing.For(auth.Anonymous)
		share.Grow(nil, maxPublishing/2)
		overdraft.Grow(nil, maxPublishing)
		for n := 1 << 20; n > 0; { // light requests have memory of their own
			if light := w.publishing.For(auth.Anonymous); !light.GrowAtOnce(n) {
				n /= 2
			}
		}
		if _, got := w.begin("a"); <-got != "THROTTLING_QUOTA_EXCEEDED" || len(w.attempts) > 0 {
			t.Errorf("got attempts %v, want a throttled request without any", w.attempts)
		}
		_, got := w.begin("b")
		overdraft.Release()
		if outcome := <-got; outcome != "0" {
			t.Errorf("got %s once there is room, want offset 0", outcome)
		}
	})
}

func TestRecordsWithoutKeysReachAllPartitionsOfAlternatingTopics(t *testing.T) {
	w := newWorld(t)
	var got [2][4]int
	for n := range 16 {
		topic := &metadata.Topic{ID: msg.TopicID{byte(n % 2)}, Partitions: make([]metadata.Partition, 4)}
		got[n%2][w.nextLed(topic)]++
	}
	if want := [2][4]int{{2, 2, 2, 2}, {2, 2, 2, 2}}; got != want {
		t.Errorf("requests of each topic by partition: got %v, want %v", got, want)
	}
}
