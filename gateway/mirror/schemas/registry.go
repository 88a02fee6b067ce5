package schemas

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/storage"
	"github.com/troupe/troupe/wal/record"
)

// maxRegistryBytes bounds what is read of a registry, which may be that of another cluster.
const maxRegistryBytes = 128 << 20

const (
	// patience is how long failures are retried, and retryPause the time between two attempts.
	patience   = 5 * time.Second
	retryPause = 100 * time.Millisecond
	// addedHeader marks the records that Change writes.
	addedHeader = "troupe-copied"
)

var errTooLarge = fmt.Errorf("it has more than %d MiB of schemas", maxRegistryBytes>>20)

// Registry is the schema registry of a cluster. It is not safe for concurrent use.
type Registry struct {
	Client *kgo.Client
	Clock  clock.Clock

	// Catalog is what Read has found. It is empty if there is no topic.
	Catalog *catalog.Catalog
	// HasOwn is set if it has records that no Change has written.
	HasOwn bool

	topic  kadm.TopicDetail // zero if there is none
	leader int              // any node if there is no topic
	next   int64
	size   int
	// listed has the versions of all pages that were read. highestID and ambiguous are those of the last page.
	listed    []*catalog.Version
	highestID *int
	ambiguous []int
}

// IsDenied reports whether an error is for lack of a permission on the topic.
func IsDenied(err error) bool { return errors.Is(err, kerr.TopicAuthorizationFailed) }

// Read brings Catalog up to date.
func (r *Registry) Read(ctx context.Context) error { return r.retry(ctx, "reading", r.read) }

// Change appends the records that decide returns. It calls decide with a current Catalog, which it may change, and again if another writer
// was faster or a response was lost.
func (r *Registry) Change(ctx context.Context, decide func() []record.Record) error {
	return r.retry(ctx, "writing to", func(ctx context.Context) error {
		if err := r.read(ctx); err != nil {
			return err
		}
		records := decide()
		if len(records) == 0 {
			return nil
		}
		defer r.forget()
		return r.append(ctx, records)
	})
}

func (r *Registry) retry(ctx context.Context, doing string, attempt func(context.Context) error) error {
	for began := r.Clock.Now(); ; {
		err := attempt(ctx)
		if err == nil {
			return nil
		}
		code, coded := errors.AsType[*kerr.Error](err)
		final := coded && !code.Retriable && code != kerr.OffsetOutOfRange || errors.Is(err, errTooLarge)
		if final || r.Clock.Now().Sub(began) > patience || !clock.Sleep(ctx, r.Clock, retryPause) {
			return fmt.Errorf("%s topic %s: %w", doing, msg.SchemasTopic, err)
		}
	}
}

func (r *Registry) forget() { *r = Registry{Client: r.Client, Clock: r.Clock, Catalog: catalog.New()} }

func (r *Registry) anyNode(ctx context.Context) (int, error) {
	cluster, err := kadm.NewClient(r.Client).BrokerMetadata(ctx)
	if err != nil {
		return 0, err
	}
	if len(cluster.Brokers) == 0 {
		return 0, kerr.BrokerNotAvailable
	}
	return int(cluster.Brokers[rand.IntN(len(cluster.Brokers))].NodeID), nil
}

// find looks up the topic. It asks a node directly, since the client would cache a denial or a missing topic.
func (r *Registry) find(ctx context.Context) error {
	node, err := r.anyNode(ctx)
	if err != nil {
		return err
	}
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: new(msg.SchemasTopic)}}
	found, err := q.RequestWith(ctx, r.Client.Broker(node))
	if err != nil {
		return err
	}
	if len(found.Topics) != 1 {
		return kafkaclient.ErrNoPartition
	}
	t := found.Topics[0]
	switch err := kerr.ErrorForCode(t.ErrorCode); {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		r.forget()
		r.leader = node
		return nil
	case err != nil:
		return err
	case len(t.Partitions) != 1:
		return msg.Errorf(kerr.InvalidPartitions, "it has %d partitions, and that of a registry has one", len(t.Partitions))
	case t.Partitions[0].Leader < 0:
		return kerr.LeaderNotAvailable
	case r.Catalog == nil || r.topic.ID != t.TopicID:
		r.forget()
	}
	r.topic, r.leader = kadm.TopicDetail{Topic: msg.SchemasTopic, ID: t.TopicID}, int(t.Partitions[0].Leader)
	return nil
}

func (r *Registry) read(ctx context.Context) error {
	if err := r.find(ctx); err != nil || !r.Exists() {
		return err
	}
	for {
		from := r.next
		q := kafkaclient.NewFetch(r.topic, 0, from, 1<<20)
		q.IsolationLevel, q.MinBytes = 1, 0
		response, err := q.RequestWith(ctx, r.Client.Broker(r.leader))
		if err != nil {
			return err
		}
		p, err := kafkaclient.Fetched(response)
		if errors.Is(err, kerr.OffsetOutOfRange) {
			starts, _ := kadm.NewClient(r.Client).ListStartOffsets(ctx, msg.SchemasTopic) // without them the next attempt fails, too
			r.Catalog, r.size, r.next = catalog.New(), 0, max(starts[msg.SchemasTopic][0].Offset, 0)
		}
		if err != nil {
			return err
		}
		if err := kafkaclient.EachBatch(p, r.apply); err != nil || r.next >= p.LastStableOffset {
			return err
		}
		if r.next == from {
			return errors.New("the leader does not return the records that it has announced")
		}
	}
}

func (r *Registry) apply(b record.Batch, visible bool) error {
	if visible {
		for one, err := range b.RecordsWithin(r.fits) {
			if err != nil {
				return err
			}
			const overhead = 1024 // of a version in a catalog
			r.size += len(one.Key) + len(one.Value) + overhead
			if err := r.fits(0); err != nil {
				return err
			}
			r.HasOwn = r.HasOwn || len(one.Headers) != 1 || one.Headers[0].Key != addedHeader
			_ = r.Catalog.Apply(one) // the registry skips what it can't read, too
		}
	}
	r.next = max(r.next, b.LastOffset()+1)
	return nil
}

func (r *Registry) fits(bytes int) error {
	if r.size+bytes > maxRegistryBytes {
		return errTooLarge
	}
	return nil
}

// Exists reports whether Read has found the topic.
func (r *Registry) Exists() bool { return r.topic.Topic != "" }

// IsCopy reports whether an import or a link writes the topic, which must exist.
func (r *Registry) IsCopy(ctx context.Context) (bool, error) {
	all, err := kafkaclient.ConfigsOfTopic(ctx, kadm.NewClient(r.Client), msg.SchemasTopic)
	stored := all[msg.StoredBatchesConfig]
	return stored.MaybeValue() == "true", err
}

// isKafka reports whether the broker is known not to be Troupe. It would ignore the position of an append.
func (r *Registry) isKafka(ctx context.Context) bool {
	described, err := kadm.NewClient(r.Client).DescribeBrokerConfigs(ctx, int32(r.leader))
	return err == nil && len(described) == 1 && described[0].Err == nil &&
		!slices.ContainsFunc(described[0].Configs, func(c kadm.Config) bool { return c.Key == configs.MinSchemaID })
}

// append writes records at the offset that was read up to.
func (r *Registry) append(ctx context.Context, records []record.Record) error {
	if r.isKafka(ctx) {
		return msg.Errorf(kerr.UnsupportedVersion, "adding schemas needs a cluster of Troupe: check --bootstrap")
	}
	if !r.Exists() {
		created, err := kadm.NewClient(r.Client).CreateTopic(ctx, 1, -1, storage.TopicConfigs(), msg.SchemasTopic)
		if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return kafkaclient.SayWhy(err, created.ErrMessage)
		}
		return kerr.LeaderNotAvailable // the next attempt finds it
	}
	// A topic that is being imported would take the position for that of the import, and then differ from its original.
	if copied, err := r.IsCopy(ctx); err != nil {
		return err
	} else if copied {
		return msg.Errorf(kerr.PolicyViolation, "%v", storage.ErrCopy)
	}
	for n, one := range records {
		records[n] = record.Record{Key: one.Key, Value: one.Value, Headers: []record.Header{{Key: addedHeader}}}
	}
	batches := append(record.Position(r.next), record.Build(records, r.Clock.Now())...)
	q := kmsg.NewPtrProduceRequest()
	q.Acks, q.TimeoutMillis = -1, int32(patience.Milliseconds())
	q.Topics = []kmsg.ProduceRequestTopic{{Topic: r.topic.Topic, TopicID: r.topic.ID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batches}}}}
	response, err := q.RequestWith(ctx, r.Client.Broker(r.leader))
	if err != nil {
		return err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return kafkaclient.ErrNoPartition
	}
	p := &response.Topics[0].Partitions[0]
	if p.ErrorMessage != nil {
		return kafkaclient.SayWhy(kerr.ErrorForCode(p.ErrorCode), *p.ErrorMessage)
	}
	return kerr.ErrorForCode(p.ErrorCode)
}
