package topic

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clusterview"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/gateway/ops/propagation"
	"github.com/troupe/troupe/gateway/ops/queues"
)

// checkSizes rejects invalid numbers of partitions and replicas before any config is changed.
func (o *topicAlteration) checkSizes(ctx context.Context, cl *kgo.Client, admin *kadm.Client, topic kadm.TopicDetail) error {
	fewer := o.partitions != 0 && o.partitions < len(topic.Partitions)
	// Whether partitions may be added can depend on the configs that the same command changes.
	if fewer || o.partitions > len(topic.Partitions) && o.DryRun && len(o.set)+len(o.unset) == 0 {
		if err := widen(ctx, io.Discard, admin.ValidateUpdatePartitions, topic.Topic, o.partitions); err != nil {
			return err
		}
	}
	if o.factor == 0 {
		return nil
	}
	members, err := o.AsCluster(cl).Members(ctx)
	if err == nil && int(o.factor) > len(members.All) {
		return fmt.Errorf("invalid replication factor for topic %s: got %d, want from 1 to %d, the number of nodes", topic.Topic, o.factor,
			len(members.All))
	}
	return err
}

// resize changes the numbers of partitions and replicas.
func (o *topicAlteration) resize(c *cobra.Command, cl *kgo.Client, admin *kadm.Client, topic kadm.TopicDetail, done *alteredTopic) error {
	ctx, says := c.Context(), c.ErrOrStderr()
	add := func(name string, old, next int) {
		done.Changes = append(done.Changes, topicChange{name, new(strconv.Itoa(old)), new(strconv.Itoa(next))})
	}
	if o.partitions == len(topic.Partitions) {
		fmt.Fprintf(says, "topic %s already has %s\n", topic.Topic, wording.Counted(o.partitions, "partition"))
	} else if o.partitions != 0 {
		if !o.DryRun {
			if err := widen(ctx, says, admin.UpdatePartitions, topic.Topic, o.partitions); err != nil {
				return err
			}
			propagation.AwaitTopics(ctx, cl, topic.Topic)
		}
		add("partitions", len(topic.Partitions), o.partitions)
		warnOfMovedKeys(ctx, cl, topic.Topic, says)
	}
	if o.factor == 0 {
		return nil
	}
	if o.DryRun {
		add("replication factor", leastFactor(topic), int(o.factor))
		return nil
	}
	set, err := o.API().SetReplicationFactor(ctx, topic.Topic, o.factor)
	warnOfMemory(says, set.Warning)
	if err != nil {
		return err
	}
	add("replication factor", leastFactor(topic), int(o.factor))
	return awaitFactor(ctx, &o.Operator, says, topic.Topic, o.factor)
}

// awaitFactor waits until all partitions of a topic have a replication factor, unless --detach is set.
func awaitFactor(ctx context.Context, o *cli.Operator, says io.Writer, topic string, factor int16) error {
	if o.Detach {
		return nil
	}
	concerns := func(w msg.Obstacle) bool { return w.Topic == topic }
	return clusterview.Wait(ctx, o, says, clusterview.Explained(ctx, o, concerns,
		func(v, _ *clusterview.View) cli.Step { return factorProgress(v, topic, factor) }))
}

func factorProgress(v *clusterview.View, topic string, factor int16) cli.Step {
	at := slices.IndexFunc(v.Topics, func(t kmsg.MetadataResponseTopic) bool { return *t.Topic == topic })
	if at < 0 {
		return cli.Step{Err: fmt.Errorf("topic %s was deleted", topic)}
	}
	s := cli.Step{All: int64(len(v.Topics[at].Partitions))}
	var unled []string
	for _, p := range v.Topics[at].Partitions {
		moves := func(m overview.Move) bool { return m.Topic == topic && m.Partition == p.Partition }
		if len(p.Replicas) == int(factor) && len(p.ISR) > int(factor)/2 && !slices.ContainsFunc(v.Moves, moves) {
			s.Done++
		} else if p.Leader < 0 {
			unled = append(unled, fmt.Sprintf("%s:%d", topic, p.Partition))
		}
	}
	s.Finished, s.Says = s.Done == s.All, fmt.Sprintf("%d of %s with replication factor %d", s.Done, wording.Counted(s.All, "partition"),
		factor)
	if len(unled) > 0 {
		s.Says += "; without a leader: " + cli.SomeOf(unled)
	}
	return s
}

// widen adds partitions with kadm's UpdatePartitions, or only validates that.
func widen(ctx context.Context, says io.Writer, update func(context.Context, int, ...string) (kadm.CreatePartitionsResponses, error),
	topic string, partitions int) error {
	answers, err := update(ctx, partitions, topic)
	if err != nil {
		return fmt.Errorf("adding partitions to topic %s: %w", topic, err)
	}
	for _, a := range answers.Sorted() {
		if errors.Is(a.Err, kerr.InvalidPartitions) {
			return fmt.Errorf("changing topic %s to %d partitions: %w; partitions can be added, but not removed", topic, partitions,
				kafkaclient.SayWhy(a.Err, a.ErrMessage))
		}
		if a.Err != nil {
			return fmt.Errorf("adding partitions to topic %s: %w", topic, kafkaclient.SayWhy(a.Err, a.ErrMessage))
		}
		warnOfMemory(says, a.ErrMessage)
	}
	return nil
}

// warnOfMovedKeys names what relies on the partitions of a topic's keys, as far as the user may see that.
func warnOfMovedKeys(ctx context.Context, cl *kgo.Client, topic string, warnings io.Writer) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // the change is made, and must not wait for a coordinator that is down
	defer cancel()
	admin := kadm.NewClient(cl)
	groups, _ := admin.ListGroupsByType(ctx, []string{overview.ShareType})
	read := overview.ShareOffsets(ctx, admin, groups.Groups()...)
	for _, group := range groups.Groups() {
		if len(read[group].Offsets[topic]) == 0 {
			continue
		}
		if own, _ := kafkaclient.OwnConfigsOfGroup(ctx, cl, group); own["share.ordering"] == "key" {
			fmt.Fprintf(warnings, "warning: group %s keeps the order of keys only within a partition, and keys move now: new records "+
				"can overtake unfinished ones; pause the producers until its lag is 0\n", cli.Printable(group, ""))
		}
	}
	if staging, _ := queues.StagingTopic(ctx, admin, topic); staging != "" {
		fmt.Fprintf(warnings, "warning: delayed records keep their partition only while %s has as many partitions as %s; add some there "+
			"only when none is pending, or keys lose their order\n", staging, topic)
	}
}
