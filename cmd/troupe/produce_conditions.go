package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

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
		return misusef("a conditional write is not compressed, and waits for all acknowledgements: leave out --compression and --acks")
	}
	var all []client.Message
	size := 0
	err := p.lines.each(c.InOrStdin(), files, p.whole, int(p.maxBatchBytes), func(m *client.Message) error {
		if size += 1 + len(m.Key) + len(m.Value); size > int(p.maxBatchBytes) {
			return fmt.Errorf("the records of a conditional write are one batch, and take more than --max-batch-bytes, %d", p.maxBatchBytes)
		}
		m.Topic, m.DeliverAt, m.Delay = topic, p.due.at, p.due.delay
		all = append(all, *m)
		return nil
	})
	if err != nil {
		return err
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
		return &exitError{code: exitUnmet, err: err}
	case errors.Is(err, due.ErrConditional):
		return misusef("%w", due.ErrConditional)
	case errors.Is(err, client.ErrOption):
		return misusef("%w; see --key and --partition", err)
	case err != nil:
		return err
	}
	d := delivery{ranges: map[int32]*producedRange{}}
	for i, m := range all {
		d.delivered(client.Ack{Partition: ack.Partition, Offset: ack.Offset + int64(i)}, int64(len(m.Key)+len(m.Value)), nil)
	}
	return d.report(c, topic, p.asJSON)
}
