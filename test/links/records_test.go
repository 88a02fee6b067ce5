//go:build e2e

package links

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

// create creates a topic with configs of the form NAME=VALUE.
func (s *site) create(topic string, partitions int32, configs ...string) {
	s.t.Helper()
	all := map[string]*string{}
	for _, config := range configs {
		name, value, _ := strings.Cut(config, "=")
		all[name] = &value
	}
	_, err := franz.CreateTopic(s.ctx(), s.client, partitions, -1, all, topic)
	check(s.t, err)
}

func (s *site) deleteTopic(topic string) {
	s.t.Helper()
	_, err := s.admin.DeleteTopic(s.ctx(), topic)
	check(s.t, err)
}

// send produces to partition 0 with a new client, as after the restart of an application.
func (s *site) send(topic string, values ...string) error {
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, &kgo.Record{Topic: topic, Key: []byte(value), Value: []byte(value)})
	}
	return s.connect().ProduceSync(s.ctx(), records...).FirstErr()
}

func (s *site) produce(topic string, values ...string) {
	s.t.Helper()
	check(s.t, s.send(topic, values...))
}

func (s *site) rejectsProducers(topic string) {
	s.t.Helper()
	if err := s.send(topic, "rejected"); !errors.Is(err, kerr.InvalidRecord) {
		s.t.Fatalf("producing to %s: got %v, want INVALID_RECORD", topic, err)
	}
}

// pausesProducers checks that a topic rejects records with an error that clients retry.
func (s *site) pausesProducers(topic string) {
	s.t.Helper()
	check(s.t, equal("producing to "+topic, franz.ProbeProduce(s.ctx(), s.client, topic), kerr.NotEnoughReplicas))
}

// entry is what a link must preserve of a record. id is its first header.
type entry struct {
	offset, millis int64
	key, value, id string
	tombstone      bool
}

func entryOf(r *kgo.Record) entry {
	e := entry{offset: r.Offset, millis: r.Timestamp.UnixMilli(), key: string(r.Key), value: string(r.Value), tombstone: r.Value == nil}
	if len(r.Headers) > 0 {
		e.id = string(r.Headers[0].Value)
	}
	return e
}

// partition holds the records that were read before the offset next.
type partition struct {
	entries []entry
	next    int64
}

// readOn reads committed records from where an earlier call has stopped to the end. Unlike a consumer, it knows when it has reached an end
// that is a marker or a gap. It keeps what it has read if it fails.
func (s *site) readOn(ctx context.Context, topic string, read []partition) ([]partition, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	metadata, err := request.RequestWith(ctx, s.client)
	if err != nil {
		return read, err
	}
	t := metadata.Topics[0]
	err = kerr.ErrorForCode(t.ErrorCode)
	for len(read) < len(t.Partitions) {
		read = append(read, partition{})
	}
	for _, p := range t.Partitions {
		err = errors.Join(err, s.readPartition(ctx, &t, &p, &read[p.Partition]))
	}
	if err != nil {
		return read, fmt.Errorf("reading %s: %w", topic, err)
	}
	return read, nil
}

func (s *site) readPartition(ctx context.Context, t *kmsg.MetadataResponseTopic, p *kmsg.MetadataResponseTopicPartition,
	into *partition) error {
	if p.Leader < 0 {
		return kerr.LeaderNotAvailable
	}
	for {
		from, request := kmsg.NewFetchRequestTopicPartition(), kmsg.NewPtrFetchRequest()
		from.Partition, from.FetchOffset, from.PartitionMaxBytes = p.Partition, into.next, 1<<20
		request.Topics = []kmsg.FetchRequestTopic{{Topic: *t.Topic, TopicID: t.TopicID,
			Partitions: []kmsg.FetchRequestTopicPartition{from}}}
		request.IsolationLevel = 1
		response, err := request.RequestWith(ctx, s.client.Broker(int(p.Leader)))
		if err != nil {
			return err
		}
		if len(response.Topics) == 0 {
			return fmt.Errorf("got a response without topics, and error code %d", response.ErrorCode)
		}
		got, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: into.next, IsolationLevel: kgo.ReadCommitted()},
			&response.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		if got.Err != nil {
			return got.Err
		}
		for _, r := range got.Records {
			into.entries = append(into.entries, entryOf(r))
		}
		stuck := next == into.next
		if into.next = next; stuck || next >= got.HighWatermark {
			return nil
		}
	}
}

// read returns the committed records of a topic.
func (s *site) read(topic string) (read []partition) {
	s.t.Helper()
	poll.NoError(s.t, func() (err error) {
		read, err = s.readOn(s.ctx(), topic, nil)
		return err
	})
	return read
}

func valuesOf(read []partition) (values []string) {
	for _, p := range read {
		for _, e := range p.entries {
			values = append(values, e.value)
		}
	}
	return values
}

// awaitValues waits until a topic has exactly these values.
func (s *site) awaitValues(topic string, want ...string) {
	s.t.Helper()
	poll.NoError(s.t, func() error { return equal("the values of "+topic, valuesOf(s.read(topic)), want) })
}

// awaitCopy waits until a copy ends where its original does, and checks that it has the same records. Nobody must write to the original.
func (s *site) awaitCopy(topic string, source *site) {
	s.t.Helper()
	var got, want []partition
	poll.NoError(s.t, func() error {
		want, got = source.read(topic), s.read(topic)
		return equal("the ends of "+topic, endsOf(got), endsOf(want))
	})
	for n := range want {
		if topic == accounts { // each cluster compacts on its own
			got[n].entries, want[n].entries = lastOfKeys(got[n].entries), lastOfKeys(want[n].entries)
		}
		check(s.t, sameEntries(fmt.Sprintf("%s:%d", topic, n), got[n].entries, want[n].entries))
	}
}

func endsOf(read []partition) (ends []int64) {
	for _, p := range read {
		ends = append(ends, p.next)
	}
	return ends
}

func lastOfKeys(entries []entry) []entry {
	last := map[string]entry{}
	for _, e := range entries {
		last[e.key] = e
	}
	return slices.SortedFunc(maps.Values(last), func(a, b entry) int { return int(a.offset - b.offset) })
}

func sameEntries(of string, got, want []entry) error {
	for n := range min(len(got), len(want)) {
		if got[n] != want[n] {
			return fmt.Errorf("record %d of %s: got %+v, want %+v", n, of, got[n], want[n])
		}
	}
	return equal("the number of records in "+of, len(got), len(want))
}

func (s *site) commit(group, topic string, offset int64) {
	s.t.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset(topic, 0, offset, -1)
	poll.NoError(s.t, func() error { return s.admin.CommitAllOffsets(s.ctx(), group, offsets) })
}

// hasCommitted returns an error unless a group has an offset in partition 0.
func (s *site) hasCommitted(group, topic string, want int64) error {
	offsets, err := s.admin.FetchOffsets(s.ctx(), group)
	got, _ := offsets.Lookup(topic, 0)
	return errors.Join(err, equal("the offset of group "+group+" in "+topic, got.At, want))
}

// begin leaves a transaction open that has written one value.
func (s *site) begin(topic, value string) *kgo.Client {
	s.t.Helper()
	producer := s.connect(kgo.TransactionalID(topic+"-"+value), kgo.TransactionTimeout(5*hangAfter))
	check(s.t, producer.BeginTransaction())
	check(s.t, producer.ProduceSync(s.ctx(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
	return producer
}
