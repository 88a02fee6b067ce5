package produce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/client"
)

const (
	// initialWindow is how many records are sent before any is acknowledged. The window then grows with each acknowledgement. Rejected
	// records fail one by one, so without it, an input that is wrong throughout would take minutes to fail.
	initialWindow = 256
	// listedRanges is how many ranges of failed lines an error names.
	listedRanges = 20
	// linger is how long a record waits for others to share its batch, while more input is at hand.
	linger = 25 * time.Millisecond
)

// delivery publishes records and counts those that are acknowledged. After a failure it sends no more, but those in flight may still be
// stored.
type delivery struct {
	publisher client.Publisher
	topic     string
	ctx       context.Context
	cancel    context.CancelFunc
	last      inputLine // of the last record that was sent
	// hurried has a value while a flush waits for flushing, which the one before it holds.
	hurried  chan struct{}
	flushing sync.Mutex

	mu       sync.Mutex // guards the fields below, as acknowledgements arrive on the client's goroutines
	decided  sync.Cond
	inFlight int64
	records  int64
	bytes    int64
	ranges   map[int32]*producedRange
	failures []failedRecord // in the order in which they became known
}

// producedRange summarizes the records that were appended to one partition.
type producedRange struct {
	Partition int32 `json:"partition"`
	Records   int64 `json:"records"`
	First     int64 `json:"first_offset"`
	Last      int64 `json:"last_offset"`
}

type failedRecord struct {
	inputLine
	err error
}

// newDelivery returns a delivery, whose cancel the caller calls.
func newDelivery(ctx context.Context, publisher client.Publisher, topic string) *delivery {
	d := &delivery{publisher: publisher, topic: topic, ranges: map[int32]*producedRange{}, hurried: make(chan struct{}, 1)}
	d.decided.L = &d.mu
	d.ctx, d.cancel = context.WithCancel(ctx)
	return d
}

// hurry ends the linger of the records that were sent so far, without waiting for them.
func (d *delivery) hurry() {
	select {
	case d.hurried <- struct{}{}:
	default: // a flush that has not begun yet covers them
		return
	}
	go func() {
		d.flushing.Lock()
		defer d.flushing.Unlock()
		<-d.hurried
		_ = d.publisher.Flush(context.Background()) // each record reports its own failure, at the latest after its delivery timeout
	}()
}

// send returns context.Canceled if an earlier record has failed.
func (d *delivery) send(m *client.Message, from inputLine) error {
	d.mu.Lock()
	for d.inFlight >= initialWindow+d.records && d.ctx.Err() == nil {
		d.hurry()
		d.decided.Wait()
	}
	d.mu.Unlock()
	if err := d.ctx.Err(); err != nil {
		return err
	}
	f := d.publisher.PublishAsync(d.ctx, *m)
	if _, err, _ := f.Result(); errors.Is(err, context.Canceled) { // while it waited for room in the buffer
		return err
	}
	d.mu.Lock()
	d.inFlight++
	d.mu.Unlock()
	d.last = from
	size := int64(len(m.Key) + len(m.Value))
	f.Then(func(ack client.Ack, err error) {
		d.mu.Lock()
		defer d.mu.Unlock()
		if err == nil {
			d.count(ack, size)
		} else {
			d.failures = append(d.failures, failedRecord{from, err})
			d.cancel()
		}
		d.inFlight--
		d.decided.Signal()
	})
	return nil
}

func (d *delivery) count(ack client.Ack, size int64) {
	d.records++
	d.bytes += size
	one := d.ranges[ack.Partition]
	if one == nil {
		one = &producedRange{Partition: ack.Partition, First: ack.Offset}
		d.ranges[ack.Partition] = one
	}
	one.Records++
	one.Last = ack.Offset
}

// flush waits until every record is acknowledged or has failed, and returns the first failure.
func (d *delivery) flush() error {
	d.hurry()
	d.mu.Lock()
	defer d.mu.Unlock()
	for d.inFlight > 0 {
		d.decided.Wait()
	}
	if len(d.failures) == 0 {
		return nil
	}
	return d.failures[0].err
}

// finish waits for the records in flight. If one has failed, or the input has ended with the error unread, it says what is stored.
func (d *delivery) finish(unread error) error {
	err := unread
	if d.flush() != nil {
		first := d.failures[0]
		err = fmt.Errorf("%s: %w\n%s", first.inputLine, explainRejection(d.topic, first.err), d.describeFailures())
		if unread != nil && !errors.Is(unread, context.Canceled) {
			err = errors.Join(err, unread)
		}
	}
	if err == nil {
		return nil
	}
	return fmt.Errorf("producing to %s, %s acknowledged: %w", d.topic, wording.Counted(d.records, "record"), err)
}

// interruption returns the error for an input that a signal has ended.
func (d *delivery) interruption() error {
	if d.last == (inputLine{}) {
		return errors.New("interrupted")
	}
	return fmt.Errorf("interrupted; the last record sent was %s", d.last)
}

func explainRejection(topic string, err error) error {
	if errors.Is(err, client.ErrTooLarge) {
		return fmt.Errorf("%w; the limits are the topic's max.message.bytes, and --max-batch-bytes", err)
	}
	return cli.WithoutLeader(topic, err)
}

// describeFailures says which records have to be produced again.
func (d *delivery) describeFailures() string {
	var rejected, unknown []inputLine
	for _, f := range d.failures {
		if e, ok := errors.AsType[*client.Error](f.err); !ok || e.Unknown {
			unknown = append(unknown, f.inputLine)
		} else {
			rejected = append(rejected, f.inputLine)
		}
	}
	text := "the last record sent was " + d.last.String()
	if len(rejected) > 0 {
		text += "; not stored: " + listLines(rejected)
	}
	if len(unknown) > 0 {
		text += "; possibly stored, without an acknowledgement: " + listLines(unknown)
	}
	return text
}

// listLines sorts lines, and names them as in "a.txt, lines 3-5, 9; b.txt, line 1".
func listLines(all []inputLine) string {
	slices.SortFunc(all, func(a, b inputLine) int { return cmp.Or(strings.Compare(a.file, b.file), a.line-b.line) })
	var text strings.Builder
	for i, ranges := 0, 0; i < len(all); ranges++ {
		if ranges == listedRanges {
			fmt.Fprintf(&text, " and %d more", len(all)-i)
			break
		}
		first, end := all[i], i+1
		for end < len(all) && all[end] == (inputLine{first.file, all[end-1].line + 1}) {
			end++
		}
		switch {
		case i > 0 && all[i-1].file == first.file:
			fmt.Fprintf(&text, ", %d", first.line)
		case i+1 < len(all) && all[i+1].file == first.file:
			fmt.Fprintf(&text, "; %s, lines %d", first.file, first.line)
		default:
			fmt.Fprintf(&text, "; %s", first)
		}
		if end > i+1 {
			fmt.Fprintf(&text, "-%d", all[end-1].line)
		}
		i = end
	}
	return strings.TrimPrefix(text.String(), "; ")
}

func (d *delivery) report(c *cobra.Command, topic string, asJSON bool) error {
	if !asJSON {
		_, err := fmt.Fprintf(c.OutOrStdout(), "produced %s to %s\n", wording.Counted(d.records, "record"), topic)
		return err
	}
	ranges := []*producedRange{}
	for _, one := range d.ranges {
		ranges = append(ranges, one)
	}
	sort.Slice(ranges, func(i, j int) bool { return ranges[i].Partition < ranges[j].Partition })
	return cli.PrintJSON(c.OutOrStdout(), struct {
		Topic      string           `json:"topic"`
		Records    int64            `json:"records"`
		Bytes      int64            `json:"bytes"`
		Partitions []*producedRange `json:"partitions"`
	}{topic, d.records, d.bytes, ranges})
}
