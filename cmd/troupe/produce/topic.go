package produce

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// checkTopic reports whether the topic exists, and returns an error if it lacks the chosen partition.
func (p *producing) checkTopic(ctx context.Context, cl client.Client, topic string) (exists bool, err error) {
	t, err := cl.Admin().Topic(ctx, topic)
	p.partitions = len(t.Partitions)
	switch {
	case errors.Is(err, client.ErrUnknownTopic):
		return false, nil
	case err != nil:
		return false, err
	case p.partition >= 0:
		return true, kafkaclient.CheckPartition(topic, len(t.Partitions), p.partition)
	}
	return true, nil
}

// reportCreation says what became of a missing topic, given the outcome of its first record. The producer leaves the creation to the
// cluster, as CreateTopics would bypass auto.create.topics.enable.
func (p *producing) reportCreation(c *cobra.Command, cl client.Client, topic string, produced error) error {
	p.AwaitTopic(c.Context(), topic)
	t, lookup := cl.Admin().Topic(c.Context(), topic)
	switch {
	case lookup == nil:
		partitions := wording.Counted(len(t.Partitions), "partition")
		fmt.Fprintf(c.ErrOrStderr(), "created topic %s with the cluster's defaults: %s\n", topic, partitions)
		if p.partition >= 0 {
			return kafkaclient.CheckPartition(topic, len(t.Partitions), p.partition)
		}
		return nil
	case produced == nil: // the lookup went to a node that does not know the topic yet
		fmt.Fprintf(c.ErrOrStderr(), "created topic %s with the cluster's defaults\n", topic)
		return nil
	case errors.Is(produced, kerr.TopicAuthorizationFailed):
		return fmt.Errorf("topic %s does not exist, and creating it needs the Create permission: %w", topic, produced)
	case errors.Is(produced, kerr.PolicyViolation):
		return fmt.Errorf("topic %s does not exist, and its bounds or the nodes' memory prevent its creation; `troupe topic create %s` "+
			"names the cause: %w", topic, cli.ShellWord(topic), produced)
	case errors.Is(produced, client.ErrUnknownTopic), errors.Is(produced, client.ErrTimedOut) && errors.Is(lookup, client.ErrUnknownTopic):
		return fmt.Errorf("topic %s does not exist, and the cluster did not create it (see auto.create.topics.enable); "+
			"create it with `troupe topic create %s`", topic, cli.ShellWord(topic))
	}
	return nil // the caller reports the record's own error
}
