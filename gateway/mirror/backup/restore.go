package backup

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/propagation"
	"github.com/troupe/troupe/wal/record"
)

// RestoreOptions configure a restore.
type RestoreOptions struct {
	Options
	// Name is that of the new topic. ReplicationFactor is -1 for the cluster's default.
	Name              string
	ReplicationFactor int16
	// Configs replace those of the backup.
	Configs map[string]string
	// Groups commits the offsets of the backup's groups, too.
	Groups bool
	// SkipSchemas leaves the registry alone. SchemaContext is the context that gets the schemas, without its dot.
	SkipSchemas   bool
	SchemaContext string
	// Timeout is how long to wait for a response.
	Timeout time.Duration
	// Fork creates the new topic as a fork of the staging topic, with exactly these configs, or checks that this is possible.
	Fork func(ctx context.Context, staging string, configs map[string]string, validateOnly bool) error
}

// restoring is a restore in progress.
type restoring struct {
	RestoreOptions
	backup  *Backup
	cluster *kadm.Client
	staging kadm.TopicDetail
	tiered  bool // the staging topic
	// sameCluster is set if the backup was made in this cluster, which never gives a schema's id to another one.
	sameCluster bool
}

// Restore creates a topic from the backup. Whatever happens, the staging topic is deleted.
func (b *Backup) Restore(ctx context.Context, o RestoreOptions) error {
	r := &restoring{RestoreOptions: o, backup: b, cluster: kadm.NewClient(o.Client)}
	return r.create(ctx)
}

// created returns the error of a request to create one topic.
func created(responses kadm.CreateTopicResponses, err error) error {
	for _, r := range responses {
		if err == nil && r.Err != nil {
			err = fmt.Errorf("topic %s: %w", r.Topic, kafkaclient.SayWhy(r.Err, r.ErrMessage))
		}
	}
	return err
}

func (r *restoring) create(ctx context.Context) (err error) {
	id, err := clusterID(ctx, r.cluster)
	if err != nil {
		return err
	}
	r.sameCluster = id != "" && id == r.backup.Cluster
	partitions := int32(len(r.backup.Partitions))
	plan, err := r.planConfigs(ctx)
	if errors.Is(err, kerr.TopicAlreadyExists) && r.Name == msg.SchemasTopic {
		return r.completeRegistry(ctx, err)
	}
	if err != nil {
		return err
	}
	if err := r.checkSchemas(ctx); err != nil {
		return err
	}
	if err := r.checkMembers(ctx); err != nil {
		return err
	}
	configs := plan.configs
	staging := r.Name + auth.RestoringSuffix
	stagingConfigs := map[string]string{
		"accept.stored.batches": "true", "cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1",
		"import.source":          msg.BackupSource, // which makes the node check the position of each write
		"message.timestamp.type": "CreateTime"}
	if racks, pinned := configs["leader.racks"]; pinned {
		stagingConfigs["leader.racks"] = racks // the restored topic stays on the nodes of this one
	}
	r.tierStaging(stagingConfigs, configs)
	responses, err := r.cluster.CreateTopics(ctx, partitions, r.ReplicationFactor, kafkaclient.Pointers(stagingConfigs), staging)
	err = created(responses, err)
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return fmt.Errorf("topic %s exists: another restore is in progress, or was interrupted; in the second case delete it, and "+
			"try again",
			staging)
	}
	if err != nil {
		return err
	}
	r.staging = kadm.TopicDetail{Topic: staging, ID: responses[staging].ID}
	defer func() { err = errors.Join(err, r.deleteStaging(ctx)) }()
	propagation.AwaitTopics(ctx, r.Client, staging)
	if err := r.lookUpStaging(ctx); err != nil {
		return err
	}
	if err := r.Fork(ctx, staging, configs, true); err != nil { // before anything is copied
		return err
	}
	for i := range r.backup.Partitions {
		if err := r.restorePartition(ctx, &r.backup.Partitions[i]); err != nil {
			return fmt.Errorf("partition %d: %w; nothing was created", r.backup.Partitions[i].Partition, err)
		}
	}
	if err := plan.keepRecords(ctx); err != nil { // again, as they have aged meanwhile
		return err
	}
	if err := r.restoreSchemas(ctx); err != nil {
		return err
	}
	if err := r.forkStaging(ctx, configs); err != nil {
		return err
	}
	r.sayOmitted()
	plan.say(r.Says)
	return r.restoreGroups(ctx)
}

// restoreRequestBytes is the size of the batches that one request gathers.
const restoreRequestBytes = 1 << 20

// restorePartition writes the records of a partition. Batches without records fill the gaps between offsets.
func (r *restoring) restorePartition(ctx context.Context, p *Partition) error {
	w := &restoreWriter{restoring: r, partition: p.Partition}
	for _, f := range p.Files {
		add := func(b record.Batch) error { return w.add(ctx, b) }
		if err := eachBatchOfFile(filepath.Join(r.Dir, filepath.Base(f.Name)), add); err != nil {
			return err
		}
	}
	if err := w.fillGap(ctx, p.End); err != nil {
		return err
	}
	if err := w.flush(ctx); err != nil {
		return err
	}
	if p.Start > 0 {
		offsets := kadm.Offsets{}
		offsets.Add(kadm.Offset{Topic: r.staging.Topic, Partition: p.Partition, At: p.Start})
		deleted, err := r.cluster.DeleteRecords(ctx, offsets)
		if err == nil {
			err = deleted.Error()
		}
		if err != nil {
			return fmt.Errorf("setting the first offset to %d: %w", p.Start, err)
		}
	}
	if !r.Quiet {
		fmt.Fprintf(r.Says, "partition %d: offsets %d to %d\n", p.Partition, p.Start, p.End)
	}
	return nil
}

// restoreWriter writes the batches of one partition to the staging topic.
type restoreWriter struct {
	*restoring
	partition int32
	buf       []byte // the position sent, and the batches from there on
	sent      int64  // offset after the last batch that was written
	next      int64  // offset after the last batch in buf
}

// add adds a batch, after a gap if its offset is not the next one.
func (w *restoreWriter) add(ctx context.Context, b record.Batch) error {
	if b.BaseOffset() < w.next {
		return fmt.Errorf("the batch at offset %d follows offset %d", b.BaseOffset(), w.next-1)
	}
	if err := w.fillGap(ctx, b.BaseOffset()); err != nil {
		return err
	}
	return w.append(ctx, b, int64(b.LastOffsetDelta())+1)
}

func (w *restoreWriter) fillGap(ctx context.Context, to int64) error {
	for w.next < to {
		n := min(to-w.next, math.MaxInt32)
		if err := w.append(ctx, record.Gap(int32(n)), n); err != nil {
			return err
		}
	}
	return nil
}

func (w *restoreWriter) append(ctx context.Context, b record.Batch, offsets int64) error {
	if len(w.buf) > 0 && (len(w.buf)+len(b) > restoreRequestBytes || w.next+offsets-w.sent > math.MaxInt32) {
		if err := w.flush(ctx); err != nil {
			return err
		}
	}
	if len(w.buf) == 0 {
		w.buf = append(w.buf, record.Position(w.sent)...)
	}
	w.buf, w.next = append(w.buf, b...), w.next+offsets
	return nil
}

// flush writes the gathered batches. An attempt whose outcome is unknown may be appended at any later time. The position lets only one
// attempt succeed, and the end of the partition tells whether one has.
func (w *restoreWriter) flush(ctx context.Context) error {
	for failures := 0; w.sent < w.next; {
		base, err := w.produce(ctx)
		if err == nil && base != w.sent {
			return fmt.Errorf("the records of offset %d were written at offset %d: something else writes to %s", w.sent, base,
				w.staging.Topic)
		}
		if err == nil {
			w.sent = w.next
			break
		}
		appended := failures > 0 && errors.Is(err, kerr.OffsetOutOfRange) // and perhaps not committed yet
		failures++
		if failures > w.retriesAfter(err) || !kerr.IsRetriable(err) && !errors.Is(err, errNotSent) && !appended {
			return err
		}
		if err := w.resume(ctx); err != nil {
			return err
		}
	}
	w.buf = w.buf[:0]
	return nil
}

// errNotSent means that there was no response, so the outcome is unknown.
var errNotSent = errors.New("a node did not respond")

// resume finds the leader, and what it has, after a failure.
func (w *restoreWriter) resume(ctx context.Context) error {
	if !clock.Sleep(ctx, clock.System(), 250*time.Millisecond) {
		return ctx.Err()
	}
	ends, err := w.cluster.ListEndOffsets(ctx, w.staging.Topic)
	lookup := w.lookUpStaging(ctx) // afterwards, so that it tells whose ends these are
	if errors.Is(lookup, errStagingReplaced) {
		return lookup
	}
	if err != nil || lookup != nil {
		return nil // the next attempt fails, too
	}
	if end, _ := ends.Lookup(w.staging.Topic, w.partition); end.Err == nil && end.Offset == w.next {
		w.sent = w.next
	}
	return nil
}

func (w *restoreWriter) produce(ctx context.Context) (base int64, err error) {
	q := kmsg.NewPtrProduceRequest()
	q.Acks, q.TimeoutMillis = -1, int32(w.Timeout.Milliseconds())
	t := kmsg.NewProduceRequestTopic()
	t.Topic, t.TopicID = w.staging.Topic, w.staging.ID
	p := kmsg.NewProduceRequestTopicPartition()
	p.Partition, p.Records = w.partition, w.buf
	t.Partitions = append(t.Partitions, p)
	q.Topics = append(q.Topics, t)
	answer, err := w.Client.Broker(int(w.staging.Partitions[w.partition].Leader)).Request(ctx, q)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", errNotSent, err)
	}
	r := answer.(*kmsg.ProduceResponse)
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return 0, errors.New("the response to a write has not the partition that was requested")
	}
	at := &r.Topics[0].Partitions[0]
	err = kerr.ErrorForCode(at.ErrorCode)
	if err != nil && at.ErrorMessage != nil {
		err = fmt.Errorf("%s: %w", *at.ErrorMessage, err) // flush needs the code
	}
	return at.BaseOffset, err
}
