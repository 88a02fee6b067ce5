package queues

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
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/gateway/ops/redrive"
	"github.com/troupe/troupe/gateway/ops/reset"
)

// ErrNotFound is the cause of the error for a name that is no queue's.
var ErrNotFound = errors.New("it does not exist; `troupe queue list` shows the existing queues")

// ErrDeletedInPart is the cause of the error of a deletion that has removed some parts of a queue.
var ErrDeletedInPart = errors.New("the queue was deleted in part")

// Queue names the parts of a queue.
type Queue struct {
	Name            string   `json:"queue"`
	Topics          []string `json:"topics"`
	StagingTopics   []string `json:"staging_topics"`
	DeadLetterTopic string   `json:"dead_letter_topic,omitempty"`
	// Configs are the group's own.
	Configs map[string]string `json:"configs"`
	// Started means that the group has offsets. Lag counts its unfinished records, and is -1 if that is not known.
	Started bool  `json:"started"`
	Lag     int64 `json:"lag"`
}

func (q *Queue) beginsEarliest() bool { return q.Configs["share.auto.offset.reset"] == "earliest" }

// Find looks a queue up.
func Find(ctx context.Context, cl *kgo.Client, name string) (*Queue, error) {
	q := &Queue{Name: name, Topics: []string{}, StagingTopics: []string{}}
	if err := q.find(ctx, cl); err != nil {
		return nil, fmt.Errorf("looking up queue %s: %w", name, err)
	}
	return q, nil
}

func (q *Queue) find(ctx context.Context, cl *kgo.Client) (err error) {
	admin := kadm.NewClient(cl)
	if q.Configs, err = kafkaclient.OwnConfigsOfGroup(ctx, cl, q.Name); err != nil {
		return err
	}
	q.DeadLetterTopic = configs.TopicNamedBy(q.Configs[configs.DeadLetterTopic])
	starts, isShare, err := overview.Positions(ctx, admin, q.Name)
	switch {
	case err != nil && !errors.Is(err, kerr.GroupIDNotFound):
		return err
	case !isShare && (len(starts) > 0 || q.DeadLetterTopic == "" && !q.beginsEarliest()):
		return ErrNotFound
	case len(starts) > 0:
		q.Started, q.Topics = true, slices.Sorted(maps.Keys(starts))
		q.Lag = lagOf(overview.ShareOffsets(ctx, admin, q.Name)[q.Name])
	default:
		if err := q.findUnread(ctx, admin); err != nil {
			return err
		}
	}
	for _, topic := range q.Topics {
		staging, err := StagingTopic(ctx, admin, topic)
		if err != nil {
			return err
		} else if staging != "" {
			q.StagingTopics = append(q.StagingTopics, staging)
		}
	}
	return nil
}

func lagOf(g kadm.DescribedShareGroupOffsets) (sum int64) {
	if g.Err != nil {
		return -1
	}
	for _, partitions := range g.Offsets {
		lag := overview.ShareLag(partitions)
		if lag < 0 {
			return -1
		}
		sum += lag
	}
	return sum
}

// findUnread adds the queue's topic, for a group that has read none yet.
func (q *Queue) findUnread(ctx context.Context, admin *kadm.Client) error {
	topic := configs.TopicOfQueue(q.Name, q.Configs)
	if !msg.ValidTopicName(topic) || len(q.Configs) == 0 {
		return nil
	}
	if topics, err := admin.ListTopics(ctx, topic); err != nil || !topics.Has(topic) {
		return err
	}
	q.Topics = []string{topic}
	if !q.beginsEarliest() {
		return nil
	}
	moves, err := Locate(ctx, admin, q.Topics, overview.Position{})
	for _, m := range moves {
		q.Lag += m.Log.End - m.Log.Start
	}
	return err
}

// StagingTopic returns the topic that stages the delayed records of a topic, or "".
func StagingTopic(ctx context.Context, admin *kadm.Client, topic string) (string, error) {
	named := func(topic, config string) (string, error) {
		all, err := kafkaclient.ConfigsOfTopic(ctx, admin, topic)
		one := all[config]
		return configs.TopicNamedBy(one.MaybeValue()), err
	}
	staging, err := named(topic, msg.DelaySourceConfig)
	if staging == "" {
		return "", err
	}
	if target, err := named(staging, msg.DelayTargetConfig); errors.Is(err, kerr.UnknownTopicOrPartition) {
		return "", nil
	} else if target != topic {
		return "", err
	}
	return staging, nil
}

// Locate returns the offset of a position in all partitions of topics.
func Locate(ctx context.Context, admin *kadm.Client, topics []string, at overview.Position) ([]reset.Move, error) {
	chosen := map[string][]int32{}
	for _, topic := range topics {
		chosen[topic] = nil
	}
	return reset.Plan(ctx, admin, nil, chosen, at)
}

// Start gives the group its offsets ahead of its first worker, so that its lag is monitored.
func (q *Queue) Start(ctx context.Context, admin *kadm.Client) error {
	if q.Started || len(q.Topics) == 0 || !q.beginsEarliest() {
		return nil
	}
	moves, err := Locate(ctx, admin, q.Topics, overview.Position{})
	if err == nil {
		err = reset.Commit(ctx, admin, q.Name, true, moves)
	}
	if err != nil && !errors.Is(err, kerr.NonEmptyGroup) { // a worker was faster
		return fmt.Errorf("setting the start offsets of group %s: %w", q.Name, err)
	}
	q.Started = true
	return nil
}

// Passed counts the offsets that a topic still has before the start offsets of a group that is to begin with the oldest job. The group
// has either finished them, or skipped them while it had another config.
func (q *Queue) Passed(ctx context.Context, admin *kadm.Client, topic string) (n int64, _ error) {
	if !q.beginsEarliest() {
		return 0, nil
	}
	starts, _, err := overview.Positions(ctx, admin, q.Name)
	if err != nil || len(starts[topic]) == 0 {
		return 0, err
	}
	moves, err := reset.Plan(ctx, admin, starts, map[string][]int32{topic: nil}, overview.Position{})
	for _, m := range moves {
		n += max(m.From-m.To, 0)
	}
	return n, err
}

// concurrentLookups is how many queues List looks up at once.
const concurrentLookups = 16

// List returns the queues, sorted by name. With an error, they are those that could be looked up.
func List(ctx context.Context, cl *kgo.Client) ([]*Queue, error) {
	groups, noGroups := kafkaclient.ListGroups(ctx, cl)
	topics, noTopics := kadm.NewClient(cl).ListTopics(ctx)
	maps.DeleteFunc(groups, func(_ string, g kafkaclient.ListedGroup) bool { return g.Type != overview.ShareType })
	names, failure := slices.Collect(maps.Keys(groups)), errors.Join(noGroups, noTopics)
	for name := range topics {
		if queue, isForLetters := strings.CutPrefix(name, "dlq."); isForLetters && queue != "" {
			names = append(names, queue)
		}
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	found, errs := make([]*Queue, len(names)), make([]error, len(names))
	var lookups errgroup.Group
	lookups.SetLimit(concurrentLookups)
	for i, name := range names {
		lookups.Go(func() error { found[i], errs[i] = Find(ctx, cl, name); return nil })
	}
	_ = lookups.Wait() // each has its own error
	all := []*Queue{}
	for i, err := range errs {
		if err == nil {
			all = append(all, found[i])
		} else if !errors.Is(err, ErrNotFound) && !errors.Is(err, kerr.GroupAuthorizationFailed) {
			failure = errors.Join(failure, err)
		}
	}
	return all, failure
}

// AllTopics returns the topics of all three kinds.
func (q *Queue) AllTopics() []string {
	all := slices.Concat(q.StagingTopics, q.Topics)
	if q.DeadLetterTopic != "" {
		all = append(all, q.DeadLetterTopic)
	}
	return all
}

// OwnGroups returns the groups in which the cluster keeps the progress of the queue's redrives and delays.
func (q *Queue) OwnGroups() []string {
	all := []string{redrive.GroupPrefix + q.Name}
	for _, topic := range q.StagingTopics {
		all = append(all, msg.DelayGroupPrefix+topic)
	}
	return all
}

// Delete deletes the group and its configs, and the topics if withTopics is set. The error is NON_EMPTY_GROUP if it has workers, and
// then nothing has changed.
func (q *Queue) Delete(ctx context.Context, cl *kgo.Client, withTopics bool) error {
	admin := kadm.NewClient(cl)
	if withTopics {
		if err := checkUnprotected(ctx, admin, q.AllTopics()); err != nil {
			return err
		}
	}
	if _, err := admin.DeleteGroup(ctx, q.Name); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return fmt.Errorf("deleting group %s: %w", q.Name, err)
	}
	gone := []string{"group " + q.Name}
	partly := func(err error) error {
		return fmt.Errorf("%w\n%w: deleted %s", err, ErrDeletedInPart, strings.Join(gone, ", "))
	}
	if withTopics {
		for _, topic := range q.AllTopics() {
			if deleted, err := admin.DeleteTopic(ctx, topic); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
				return partly(fmt.Errorf("deleting topic %s: %w", topic, kafkaclient.SayWhy(err, deleted.ErrMessage)))
			}
			gone = append(gone, "topic "+topic)
		}
		_, _ = admin.DeleteGroups(ctx, q.OwnGroups()...) // without their topics they expire anyway
	}
	if len(q.Configs) == 0 {
		return nil
	}
	if err := kafkaclient.AlterGroupConfigs(ctx, cl, q.Name, nil, slices.Sorted(maps.Keys(q.Configs))); err != nil {
		return partly(fmt.Errorf("deleting the configs of group %s: %w", q.Name, err))
	}
	return nil
}

// checkUnprotected keeps a queue from being deleted in part.
func checkUnprotected(ctx context.Context, admin *kadm.Client, topics []string) error {
	described, _ := admin.DescribeTopicConfigs(ctx, topics...) // deleting does not need this permission
	protects := func(c kadm.Config) bool { return c.Key == configs.DeletionProtection && c.MaybeValue() == "true" }
	for _, t := range described {
		if slices.ContainsFunc(t.Configs, protects) {
			return fmt.Errorf("nothing was changed, since topic %s is protected from deletion: set its config %s to false first", t.Name,
				configs.DeletionProtection)
		}
	}
	return nil
}
