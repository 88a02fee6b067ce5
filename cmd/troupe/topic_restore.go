package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/auth"
	httpapi "github.com/troupe/troupe/gateway/http"
	"github.com/troupe/troupe/wal/record"
)

// restoring is a restore in progress. The records are first written to a topic of their own, the staging topic. The
// restored topic is a fork of that one, so it appears at once, with everything in it.
type restoring struct {
	operator
	name     string
	replicas int16
	configs  map[string]string
	groups   bool
	dryRun   bool

	dir     string
	backup  *topicBackup
	client  *kgo.Client
	cluster *kadm.Client
	staging kadm.TopicDetail
	says    io.Writer
}

func (s shell) topicRestore() *cobra.Command {
	var r restoring
	c := &cobra.Command{
		Use:   "restore DIR",
		Short: "Create a topic from a backup",
		Long: "The topic gets the records, offsets, timestamps and configs of the backup, which `troupe topic backup` made, in this or\n" +
			"another cluster. It appears when everything is restored. Damaged and incomplete backups are refused before anything is\n" +
			"changed. retention.ms also applies to restored records: use --set retention.ms=-1 to keep old ones.",
		Example: "  troupe topic restore /backup/orders\n  troupe topic restore /backup/orders --as orders-yesterday --set retention.ms=-1",
		Args:    arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		r.dir, r.says = args[0], c.ErrOrStderr()
		if err := r.run(c.Context(), c.OutOrStdout()); err != nil {
			return fmt.Errorf("restoring %s: %w", r.dir, err)
		}
		return nil
	}
	s.operatorFlags(c, &r.operator)
	c.Flags().StringVar(&r.name, "as", "", "the `NAME` of the new topic; by default that of the topic in the backup")
	c.Flags().Int16Var(&r.replicas, "replication-factor", -1, "number of replicas; -1 for the cluster's default")
	c.Flags().Var(assignments{&r.configs}, "set", "a topic config that replaces that of the backup, `KEY=VALUE`; repeat for more")
	c.Flags().BoolVar(&r.groups, "groups", false, "also commit the offsets that groups had; they must have no members")
	c.Flags().BoolVar(&r.dryRun, "dry-run", false, "only check the backup; create nothing")
	return c
}

func (r *restoring) run(ctx context.Context, out io.Writer) (err error) {
	if r.backup, err = readBackup(r.dir); err != nil {
		return err
	}
	for _, p := range r.backup.Partitions {
		for _, f := range p.Files {
			if err := f.check(r.dir); err != nil {
				return err
			}
		}
	}
	if r.name == "" {
		r.name = r.backup.Topic
	}
	r.warnOfGaps()
	if !r.dryRun {
		ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
		defer stop()
		if err := r.create(ctx); err != nil {
			return err
		}
	}
	if r.asJSON {
		return printJSON(out, struct {
			Topic string `json:"topic"`
			*topicBackup
		}{r.name, r.backup})
	}
	done := "restored"
	if r.dryRun {
		done = "the backup is intact and can be restored as"
	}
	_, err = fmt.Fprintf(out, "%s %s: %s, %d bytes\n", done, r.name, counted(int64(len(r.backup.Partitions)), "partition"),
		r.backup.bytes())
	return err
}

// warnOfGaps names what the user who made the backup could not see.
func (r *restoring) warnOfGaps() {
	if r.backup.Configs == nil && r.configs["cleanup.policy"] == "" && r.configs["retention.ms"] == "" {
		fmt.Fprintln(r.says, "warning: the backup was made without describe-configs, so the topic gets the cluster's defaults, and "+
			"retention may delete its records at once: give the original's cleanup.policy and retention.ms with --set")
	}
	if r.groups && len(r.backup.Groups) == 0 {
		fmt.Fprintln(r.says, "warning: --groups commits nothing: a backup has only the offsets of groups that its user may describe")
	}
}

// create creates the topic. Whatever happens, the staging topic is deleted.
func (r *restoring) create(ctx context.Context) (err error) {
	if r.client, err = r.connect(ctx, findsLeadersSoon); err != nil {
		return err
	}
	defer r.client.Close()
	r.cluster = kadm.NewClient(r.client)
	configs := map[string]string{}
	for _, set := range []map[string]string{r.backup.Configs, r.configs} {
		for key, value := range set {
			configs[key] = value
		}
	}
	checked, err := r.cluster.ValidateCreateTopics(ctx, int32(len(r.backup.Partitions)), r.replicas, pointers(configs), r.name)
	if err == nil {
		_, err = created(checked, false, true)
	}
	if err != nil {
		return err
	}
	staging := r.name + auth.RestoringSuffix
	made, err := r.cluster.CreateTopics(ctx, int32(len(r.backup.Partitions)), r.replicas, pointers(map[string]string{
		"accept.stored.batches": "true", "cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1",
		"import.source":          "backup", // which makes the node check the position of each write
		"message.timestamp.type": "CreateTime"}), staging)
	if err == nil {
		_, err = created(made, false, false)
	}
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return fmt.Errorf("topic %s exists: another restore is in progress, or was interrupted; in the second case delete it, and "+
			"try again",
			staging)
	}
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.timeout)
		defer cancel()
		if _, derr := r.cluster.DeleteTopic(ctx, staging); derr != nil {
			err = errors.Join(err, fmt.Errorf("topic %s could not be deleted, delete it: %w", staging, derr))
		}
	}()
	if r.staging, err = topicNamed(ctx, r.cluster, staging); err != nil {
		return err
	}
	if err := r.fork(ctx, configs, true); err != nil { // before anything is copied
		return err
	}
	for i := range r.backup.Partitions {
		if err := r.restorePartition(ctx, &r.backup.Partitions[i]); err != nil {
			return fmt.Errorf("partition %d: %w; nothing was created", r.backup.Partitions[i].Partition, err)
		}
	}
	if err := r.fork(ctx, configs, false); err != nil || !r.groups {
		return err
	}
	return r.restoreGroups(ctx)
}

// fork creates the restored topic, or checks that this is possible.
func (r *restoring) fork(ctx context.Context, configs map[string]string, validateOnly bool) error {
	body, err := json.Marshal(httpapi.Fork{Topic: r.name, Configs: configs, OnlyConfigs: true, ValidateOnly: validateOnly})
	if err != nil {
		return err
	}
	var forked httpapi.Forked
	return r.askWith(ctx, http.MethodPost, "/admin/topics/"+url.PathEscape(r.staging.Topic)+"/fork", bytes.NewReader(body), &forked)
}

// restoreRequestBytes is the size of the batches that one request gathers.
const restoreRequestBytes = 1 << 20

// restorePartition writes the records of a partition. Batches without records fill the gaps between offsets.
func (r *restoring) restorePartition(ctx context.Context, p *partitionBackup) error {
	w := &restoreWriter{restoring: r, partition: p.Partition}
	for _, f := range p.Files {
		add := func(b record.Batch) error { return w.add(ctx, b) }
		if err := eachBatchOfFile(filepath.Join(r.dir, filepath.Base(f.Name)), add); err != nil {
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
	if !r.asJSON {
		fmt.Fprintf(r.says, "partition %d: offsets %d to %d\n", p.Partition, p.Start, p.End)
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
		if failures++; failures > 40 || !kerr.IsRetriable(err) && !errors.Is(err, errNotSent) && !appended {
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
	if err := pause(ctx, 250*time.Millisecond); err != nil {
		return err
	}
	if staging, err := topicNamed(ctx, w.cluster, w.staging.Topic); err == nil {
		w.staging = staging
	}
	ends, err := w.cluster.ListEndOffsets(ctx, w.staging.Topic)
	if err != nil {
		return nil // the next attempt fails, too
	}
	if end, _ := ends.Lookup(w.staging.Topic, w.partition); end.Err == nil && end.Offset == w.next {
		w.sent = w.next
	}
	return nil
}

func (w *restoreWriter) produce(ctx context.Context) (base int64, err error) {
	q := kmsg.NewPtrProduceRequest()
	q.Acks, q.TimeoutMillis = -1, int32(w.timeout.Milliseconds())
	t := kmsg.NewProduceRequestTopic()
	t.Topic, t.TopicID = w.staging.Topic, w.staging.ID
	p := kmsg.NewProduceRequestTopicPartition()
	p.Partition, p.Records = w.partition, w.buf
	t.Partitions = append(t.Partitions, p)
	q.Topics = append(q.Topics, t)
	answer, err := w.client.Broker(int(w.staging.Partitions[w.partition].Leader)).Request(ctx, q)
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
