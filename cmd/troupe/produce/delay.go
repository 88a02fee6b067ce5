package produce

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/due"
)

// dueTime holds the flags of produce that delay records.
type dueTime struct {
	delay  time.Duration
	atText string
	at     time.Time
	warned bool
}

func (d *dueTime) addFlags(c *cobra.Command) {
	c.Flags().DurationVar(&d.delay, "delay", 0, "deliver each record this long after it is appended; the topic needs a staging topic")
	c.Flags().StringVar(&d.atText, "deliver-at", "", "deliver the records at a `TIME`, as 2006-01-02T15:04:05Z; the topic needs a "+
		"staging topic")
	c.MarkFlagsMutuallyExclusive("delay", "deliver-at")
}

// apply delays a record, and warns of the first one that loses its timestamp.
func (d *dueTime) apply(m *client.Message, warnings io.Writer) {
	m.DeliverAt, m.Delay = d.at, d.delay
	if (d.delay > 0 || !d.at.IsZero()) && !m.Time.IsZero() && !d.warned {
		d.warned = true
		fmt.Fprintln(warnings, "warning:", due.TimestampWarning)
	}
}

// check parses the flags.
func (d *dueTime) check(c *cobra.Command) (err error) {
	if d.delay < 0 {
		return cli.Misusef("--delay %s: want a duration from 0, such as 15m", d.delay)
	}
	if !c.Flags().Changed("deliver-at") {
		return nil
	}
	if d.at, err = time.Parse(time.RFC3339, d.atText); err != nil || d.at.IsZero() {
		return cli.Misusef("--deliver-at %s: want a time as 2006-01-02T15:04:05Z or 2006-01-02T15:04:05+01:00", d.atText)
	}
	return nil
}
