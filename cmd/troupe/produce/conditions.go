package produce

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sort"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/due"
)

// conditionFlags hold the flags that make produce conditional.
type conditionFlags struct {
	endOffset, keyOffset int64
	keyAbsent            bool
}

func (f *conditionFlags) addFlags(c *cobra.Command) {
	flags := c.Flags()
	flags.Int64Var(&f.endOffset, "if-end-offset", 0, "append all records, or none unless the partition ends at `OFFSET`")
	flags.Int64Var(&f.keyOffset, "if-key-offset", 0, "append all records, or none unless the first one's key was last written at `OFFSET`")
	flags.BoolVar(&f.keyAbsent, "if-key-absent", false, "append all records, or none unless the first one's key has no value")
	c.MarkFlagsMutuallyExclusive("if-end-offset", "if-key-offset", "if-key-absent")
}

// condition returns the condition of the flags, if they have one.
func (f *conditionFlags) condition(c *cobra.Command) (_ client.Condition, given bool) {
	switch {
	case c.Flags().Changed("if-end-offset"):
		return client.EndOffsetIs(f.endOffset), true
	case c.Flags().Changed("if-key-offset"):
		return client.KeyOffsetIs(f.keyOffset), true
	}
	return client.KeyAbsent(), f.keyAbsent
}

// produceIf appends the whole input as one batch, if a condition holds.
func (p *producing) produceIf(c *cobra.Command, cl client.Client, condition client.Condition, topic string, files []string) error {
	if p.compression != "none" || p.acks != "all" && p.acks != "-1" {
		return cli.Misusef("a conditional write is not compressed, and waits for all acknowledgements: leave out --compression and --acks")
	}
	if p.partitioner != nil {
		return cli.Misusef("%s: a conditional write chooses its partition by murmur2; give --partition, or remove the partitioner",
			p.Config)
	}
	var all []client.Message
	var origins []inputLine
	size := 0
	err := p.lines.each(c.InOrStdin(), files, p.whole, int(p.maxBatchBytes), func(m *client.Message, from inputLine) error {
		if size += 1 + len(m.Key) + len(m.Value); size > int(p.maxBatchBytes) {
			return fmt.Errorf("%s: the records of a conditional write are one batch, and take more than --max-batch-bytes, %d", from,
				p.maxBatchBytes)
		}
		if p.json.keepPartition {
			if m.Partition < 0 || len(all) > 0 && m.Partition != p.partition {
				return fmt.Errorf("%s: invalid partition: got %d, want one partition for all records of a conditional write", from,
					m.Partition)
			}
			p.partition = m.Partition
		}
		m.Topic, m.DeliverAt, m.Delay = topic, p.due.at, p.due.delay
		all, origins = append(all, *m), append(origins, from)
		return nil
	})
	if err != nil {
		return fmt.Errorf("producing to %s, 0 records acknowledged: %w", topic, err)
	}
	if len(all) == 0 {
		return errors.New("the input has no record, so the condition was not checked")
	}
	if p.partition >= 0 {
		condition = condition.In(p.partition)
	}
	ack, err := client.PublishIf(c.Context(), cl, condition, all...)
	switch {
	case errors.Is(err, client.ErrConflict):
		return &cli.ExitError{Code: cli.ExitUnmet, Err: err}
	case errors.Is(err, due.ErrConditional):
		return cli.Misusef("%w", due.ErrConditional)
	case errors.Is(err, client.ErrOption):
		return cli.Misusef("%w; see --key and --partition", err)
	case isInvalidRecord(err):
		if i, reason := p.findInvalid(c.Context(), cl, all); reason != nil {
			err = fmt.Errorf("%s: %w", origins[i], reason)
		}
		return fmt.Errorf("producing to %s, 0 records acknowledged: %w", topic, err)
	case err != nil:
		return err
	}
	d := delivery{ranges: map[int32]*producedRange{}}
	for i, m := range all {
		d.count(client.Ack{Partition: ack.Partition, Offset: ack.Offset + int64(i)}, int64(len(m.Key)+len(m.Value)))
	}
	return d.report(c, topic, p.AsJSON)
}

// isInvalidRecord reports whether a write was rejected for one of its records, and not because the topic takes no conditions.
func isInvalidRecord(err error) bool {
	return errors.Is(err, kerr.InvalidTimestamp) ||
		errors.Is(err, kerr.InvalidRecord) && !strings.Contains(err.Error(), msg.ConditionsConfig)
}

// findInvalid returns the first record that the topic rejects, and the reason, which is nil if there is none. It bisects the batch with a
// condition that never holds: a node validates records before it evaluates their condition.
func (p *producing) findInvalid(ctx context.Context, cl client.Client, all []client.Message) (index int, reason error) {
	never := client.EndOffsetIs(math.MaxInt64)
	if p.partition >= 0 {
		never = never.In(p.partition)
	}
	failed := false
	index = sort.Search(len(all), func(i int) bool {
		if failed {
			return true
		}
		_, err := client.PublishIf(ctx, cl, never, all[:i+1]...)
		if errors.Is(err, client.ErrConflict) {
			return false
		}
		reason, failed = err, !isInvalidRecord(err)
		return true
	})
	if failed {
		return 0, nil
	}
	return index, reason
}
