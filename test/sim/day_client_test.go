package sim_test

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// dayClient is one process of an application: what it is given, and how it reports what it sees. Its methods are safe for concurrent use.
type dayClient struct {
	// endpoint's Dial passes the load balancer.
	endpoint
	plan dayPlan

	day      *day
	instance instance
	// slot is the client's place among those that run at a time. Its successor inherits it.
	slot int

	// These are guarded by the day's lock.
	seen     *clientHistory
	balancer balancer
	// usesOnly is set by a client that stays with one node until its pings fail, and reports whether that is this node.
	usesOnly func(node int) bool
	// applied is the assignment that the client has confirmed last.
	applied []int32
}

// endpoint is how a client reaches the cluster.
type endpoint struct {
	// Brokers are the addresses for Kafka clients, and NATS is the URL for NATS clients.
	Brokers    []string
	NATS, Name string
	// Dial opens all connections but those to a node's HTTP listener.
	Dial, DialHTTP client.Dialer
	login          *login
}

func (c *dayClient) sleep(ctx context.Context, length time.Duration) error {
	return c.day.sleep(ctx, length)
}

// How long a handler takes.
const (
	bulkRecord    = 100 * time.Microsecond
	quickRecord   = 2 * time.Millisecond
	backlogRecord = 50 * time.Millisecond
	// slowRecord is longer than a REST consumer's time to finish, and shorter than all timeouts of the manual.
	slowRecord = 12 * time.Second
	// slowEvery is the time between two slow records.
	slowEvery = 18 * time.Second
)

// handle is the application's handler. It finishes its record also after ctx has ended, and fails only if the client is killed.
func (c *dayClient) handle(ctx context.Context, partition int32, offset int64, value []byte) error {
	return c.handleJob(ctx, partition, offset, value, 0)
}

// handleJob is handle with the delivery count of a job.
func (c *dayClient) handleJob(ctx context.Context, partition int32, offset int64, value []byte, attempt int) error {
	d := c.day
	r := &receipt{client: c.seen, partition: partition, offset: offset, id: idAt(offset, value), attempt: attempt,
		span: instant(d.now())}
	err := c.sleep(context.WithoutCancel(ctx), d.nextHandlingTime(value))
	r.to = d.now()
	d.mu.Lock()
	defer d.mu.Unlock()
	c.seen.busy.extend(r.span)
	if err != nil {
		return err
	}
	c.seen.receipts = append(c.seen.receipts, r)
	d.handled[r.id] = true
	if r.id >= d.firstID || r.id < 0 {
		d.checkpoint[partition] = offset + 1
	}
	return nil
}

// committed reports that a commit of the offset next has succeeded without a warning. The day reads the offsets topic at its leaders, so
// while one hands over, it sees a commit a moment after the client.
func (c *dayClient) committed(partition int32, next int64) {
	if c.plan.isReal() { // whose view of the offsets may be late
		return
	}
	since := time.Now()
	stored := func() int64 {
		offset, has := c.day.Committed(c.plan.group())[client.TopicPartition{Topic: c.plan.topic(), Partition: partition}]
		if !has {
			return -1
		}
		return offset
	}
	if stored() >= next {
		return
	}
	var look func()
	look = func() {
		var isOver bool
		c.day.locked(func() { isOver = c.day.ended != 0 })
		if isOver {
			return
		}
		switch offset := stored(); {
		case offset >= next:
		case offset < 0 && time.Since(since) < failure.silence: // the offsets topic may have lost its leader meanwhile
			time.AfterFunc(dayTick, look)
		default:
			c.report(&c.seen.falseCommits, since, partition, "committed %d, and the group has %d", next, offset)
		}
	}
	time.AfterFunc(dayTick, look)
}

// claimedNext reports that the client has handled a response that began at an offset, and whose status says to continue at next.
func (c *dayClient) claimedNext(partition int32, from, next int64) {
	if next > from {
		c.day.locked(func() { c.seen.nexts = append(c.seen.nexts, nextOffset{c.day.now(), partition, from, next}) })
	}
}

// pollPause is how long a client pauses after an empty response, unless the node waits for it.
const pollPause = 250 * time.Millisecond

func (c *dayClient) pauseIfEmpty(ctx context.Context, records int) {
	if records == 0 && c.plan.has(noWait) {
		_ = c.sleep(ctx, pollPause) // the caller's loop ends with ctx
	}
}

// subscription returns the topics that a member is to subscribe to now.
func (c *dayClient) subscription() (topics []string) {
	c.day.locked(func() { topics = c.day.subscription })
	return topics
}

// notified reports that the client has learned of records that it won't get, or that a bounded read leaves out.
func (c *dayClient) notified(partition int32, what string) {
	c.report(&c.seen.notices, time.Now(), partition, "is told: %s", what)
}

// gaveUp reports an error that ends the manual's program. The client may go on, so that one fault does not hide the next.
func (c *dayClient) gaveUp(err error) {
	c.report(&c.seen.failures, time.Now(), anyPartition, "gives up: %v", err)
}

// waited reports that the client has done nothing since a time but wait for a timer of its own, such as the timeout of a request.
func (c *dayClient) waited(timer string, since time.Time) {
	c.report(&c.seen.timers, since, anyPartition, "has waited %v for %s", time.Since(since).Round(time.Millisecond), timer)
}

// heldUp reports that a commit has taken the time since then. franz-go sends none while its JoinGroup waits for a slow member.
func (c *dayClient) heldUp(since time.Time) {
	if commit := c.day.spanSince(since); commit.to-commit.from > dayTick {
		c.day.locked(func() { c.seen.heldUp = append(c.seen.heldUp, commit) })
	}
}

// joins reports that the client becomes another member of its group, so that its partitions may be with others for a while.
func (c *dayClient) joins(how string) {
	c.report(&c.seen.joins, time.Now(), anyPartition, "joins %s", how)
}

// reachedEnd reports that a bounded read, which began at since, has ended without an error.
func (c *dayClient) reachedEnd(since time.Time) {
	c.day.locked(func() { c.seen.ends = append(c.seen.ends, report{span: c.day.spanSince(since)}) })
}

func (c *dayClient) report(to *[]report, since time.Time, partition int32, format string, args ...any) {
	r := report{c.day.spanSince(since), partition, fmt.Sprintf(format, args...)}
	c.day.locked(func() {
		if c.day.ended == 0 { // after that, the cluster is gone
			*to = append(*to, r)
		}
	})
	c.day.note("%s %s", c.Name, r.text)
}

// checkpoint returns the next offset of each partition of which a record was handled. The application keeps it in its database, and
// clears it when the topic is created again.
func (c *dayClient) checkpoint() (next map[int32]int64) {
	c.day.locked(func() { next = maps.Clone(c.day.checkpoint) })
	return next
}

// advanceCheckpoint moves the checkpoint forward to these offsets.
func (c *dayClient) advanceCheckpoint(to map[int32]int64) {
	c.day.locked(func() {
		for partition, offset := range to {
			c.day.checkpoint[partition] = max(c.day.checkpoint[partition], offset)
		}
	})
}

// cursor is like checkpoint, for a position that the protocol encodes. It returns what was last passed to saveCursor.
func (c *dayClient) cursor() (cursor string) {
	c.day.locked(func() { cursor = c.day.cursor })
	return cursor
}

func (c *dayClient) saveCursor(cursor string) { c.day.locked(func() { c.day.cursor = cursor }) }

// assignment returns the partitions that a client with assignedPosition is to read now. It must ask between its requests, commit before it
// gives a partition up, and then call assigned.
func (c *dayClient) assignment() (partitions []int32) {
	c.day.locked(func() { partitions = c.day.assignmentOf(c.slot) })
	return partitions
}

func (c *dayClient) assigned(partitions []int32) {
	c.day.locked(func() { c.applied = slices.Clone(partitions) })
	c.day.note("%s is assigned %v", c.Name, partitions)
}

// order is a record to publish. Its value is a JSON string that begins with its id.
type order struct {
	id         int
	partition  int32
	key, value []byte
	madeAt     time.Time
}

func idOf(value []byte) int {
	digits, _, _ := bytes.Cut(bytes.TrimPrefix(value, []byte(`"`)), []byte(" "))
	id, _ := strconv.Atoi(string(digits)) // no record has the id 0, so the oracle reports it
	return id
}

// orders yields what a publisher has to publish, until ctx ends.
func (c *dayClient) orders(ctx context.Context) iter.Seq[order] {
	return func(yield func(order) bool) {
		for n := int32(0); c.sleep(ctx, c.day.publishPause()) == nil; n++ {
			if !c.day.isPaused.Load() && !yield(c.day.newOrder(n%busyPartitions, 0)) {
				return
			}
		}
	}
}

// acknowledged reports that the cluster has confirmed an order.
func (c *dayClient) acknowledged(o order) {
	a := acknowledgement{o.id, o.partition, c.day.spanSince(o.madeAt)}
	c.day.locked(func() { c.seen.acknowledged = append(c.seen.acknowledged, a) })
}

// publishEach is the program of a library that retries by itself. It may give up in a long outage, but not in a planned operation.
func (c *dayClient) publishEach(ctx context.Context, publish func(order) error) error {
	for o := range c.orders(ctx) {
		if err := publish(o); err == nil {
			c.acknowledged(o)
		} else if ctx.Err() == nil {
			c.report(&c.seen.failedPublishes, o.madeAt, o.partition, "fails to publish: %v", err)
		}
	}
	return nil
}
