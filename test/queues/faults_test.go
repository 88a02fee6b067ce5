//go:build e2e

package queues

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

var faultTime = flag.Duration("queues.for", 8*time.Second, "how long real nodes are killed and paused")

const (
	partitions = 3
	keys       = 30
	// patience is a time that only a hang reaches.
	patience = 3 * time.Minute
)

// factory is a queue with workers that fail.
type factory struct {
	history
	promises
	t       *testing.T
	client  client.Client
	dial    dialer
	brokers []string
	// jobs counts the records that are published.
	jobs      int
	publisher client.Publisher
	published []*client.Future
	// resting keeps workers from fetching.
	resting atomic.Bool
}

func newFactory(t *testing.T, c client.Client, dial dialer, brokers []string, p promises) *factory {
	f := &factory{promises: p, t: t, client: c, dial: dial, brokers: brokers, publisher: c.Publisher(client.DeliveryTimeout(patience))}
	f.deliveries, f.keys = map[place][]*delivery{}, map[place]string{}
	f.deleted = map[place]time.Time{}
	ordering := map[bool]string{false: "none", true: "key"}[p.ordered]
	for _, q := range []kmsg.Request{
		setConfigs(kmsg.ConfigResourceTypeTopic, "dlq.jobs", "errors.deadletterqueue.group.enable", "true"),
		setConfigs(groupResource, "g", "share.auto.offset.reset", "earliest", "share.ordering", ordering, "share.retry.backoff.ms", "50",
			"share.delivery.count.limit", fmt.Sprint(p.limit), "share.record.lock.duration.ms", fmt.Sprint(p.lock.Milliseconds()),
			"errors.deadletterqueue.topic.name", "dlq.jobs"),
	} {
		f.configure(q)
	}
	f.atAnyNode(func(c connection) (int16, error) {
		resp, err := call[*kmsg.AlterShareGroupOffsetsResponse](c, 0, &kmsg.AlterShareGroupOffsetsRequest{GroupID: "g",
			Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: "jobs",
				Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: 0}, {Partition: 1}, {Partition: 2}}}}})
		if err != nil {
			return 0, err
		}
		return resp.ErrorCode, nil
	})
	return f
}

func (f *factory) at(address string, do func(connection) error) error {
	c, err := f.dial(f.t.Context(), "tcp", address)
	if err != nil {
		return err
	}
	defer c.Close()
	return do(connection{c, 20 * time.Second})
}

// configure sends a change to each node, which then knows it.
func (f *factory) configure(q kmsg.Request) {
	for _, address := range f.brokers {
		poll.NoError(f.t, func() error { return f.at(address, func(c connection) error { return alter(c, q) }) })
	}
}

func alter(c connection, q kmsg.Request) error {
	resp, err := call[*kmsg.IncrementalAlterConfigsResponse](c, 1, q)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

// atAnyNode repeats a request at all nodes until one responds without an error.
func (f *factory) atAnyNode(do func(connection) (int16, error)) {
	f.t.Helper()
	poll.NoError(f.t, func() error { return f.tryNodes(do) })
}

// tryNodes sends a request to one node after the other, until one responds without an error.
func (f *factory) tryNodes(do func(connection) (int16, error)) (all error) {
	for _, address := range f.brokers {
		err := f.at(address, func(c connection) error {
			_, err := call[*kmsg.FindCoordinatorResponse](c, 3, &kmsg.FindCoordinatorRequest{CoordinatorKey: "g"})
			code, failure := do(c)
			return errors.Join(err, failure, kerr.ErrorForCode(code))
		})
		if all = errors.Join(all, err); err == nil {
			return nil
		}
	}
	return all
}

func (f *factory) publish(r *rand.Rand, n int) {
	for range n {
		f.publishKey(fmt.Sprint(r.IntN(keys)))
	}
}

func (f *factory) publishKey(key string) {
	f.jobs++
	m := client.Message{Topic: "jobs", Key: []byte(key), Value: []byte(fmt.Sprint(f.jobs))}
	f.published = append(f.published, f.publisher.PublishAsync(f.t.Context(), m))
}

// work is a worker that connects again after each failure.
func (f *factory) work(ctx context.Context, name string, dial dialer, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 0))
	for n := 0; ctx.Err() == nil; n++ {
		m, err := connect(ctx, dial, f.brokers[r.IntN(len(f.brokers))], 5*time.Second, "jobs",
			member{group: "g", id: fmt.Sprint(name, "-", n), partition: r.Int32N(partitions)})
		for round := 0; err == nil && round < 30 && ctx.Err() == nil; round++ {
			err = f.round(ctx, m, r)
		}
		if m != nil && m.Conn != nil {
			m.Close()
		}
		if f.Lock(); errors.Is(err, errWrong) {
			f.failure = err
		}
		f.Unlock()
		time.Sleep(50 * time.Millisecond)
	}
}

var errCrash = errors.New("the worker crashes")

// round fetches and acknowledges once. Now and then the worker crashes between these, or takes longer than its locks last.
func (f *factory) round(ctx context.Context, m *member, r *rand.Rand) error {
	for f.resting.Load() && ctx.Err() == nil {
		time.Sleep(200 * time.Millisecond)
	}
	asked := time.Now()
	jobs, _, err := m.fetch(1+r.Int32N(8), 200*time.Millisecond)
	if len(jobs) == 0 {
		return err
	}
	mine := map[int64]*delivery{}
	note := func(change func(*delivery, job)) {
		f.Lock()
		defer f.Unlock()
		for _, j := range jobs {
			if at := (place{m.partition, j.Offset}); mine[j.Offset] == nil {
				mine[j.Offset] = &delivery{worker: m.id, count: j.deliveries, asked: asked, got: time.Now()}
				f.deliveries[at], f.keys[at] = append(f.deliveries[at], mine[j.Offset]), string(j.Key)
			}
			change(mine[j.Offset], j)
		}
	}
	note(func(*delivery, job) {})
	takes := time.Duration(r.IntN(30)) * time.Millisecond
	if r.IntN(150) == 0 {
		takes = f.lock + time.Second
	}
	select {
	case <-time.After(takes):
	case <-ctx.Done():
	}
	if r.IntN(30) == 0 {
		note(func(d *delivery, _ job) { d.ended = time.Now() })
		return errCrash
	}
	note(func(d *delivery, j job) { d.outcome, d.ended = outcomeOf(j, r), time.Now() })
	if err = m.acknowledge(jobs, func(j job) int8 { return mine[j.Offset].outcome }); err == nil {
		note(func(d *delivery, _ job) { d.confirmed = time.Now() })
	}
	return err
}

func outcomeOf(j job, r *rand.Rand) int8 {
	switch n, _ := strconv.Atoi(string(j.Value)); {
	case n%17 == 0:
		return reject
	case n%19 == 0, r.IntN(10) == 0:
		return release
	}
	return accept
}

// awaitFinished returns the places of all published records, and an error if the group's start offsets never pass them.
func (f *factory) awaitFinished() (places []place, stuck error) {
	var ends [partitions]int64
	for _, p := range f.published {
		ack, err := p.Wait(f.t.Context())
		must(f.t, err)
		places, ends[ack.Partition] = append(places, place{ack.Partition, ack.Offset}), ack.Offset+1
	}
	slices.SortFunc(places, func(a, b place) int { return int(a.offset - b.offset) })
	checkStarts := func(c connection) (int16, error) {
		resp, err := call[*kmsg.DescribeShareGroupOffsetsResponse](c, 1,
			&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "g"}}})
		if err != nil {
			return 0, err
		}
		got := resp.Groups[0]
		if len(got.Topics) == 0 || len(got.Topics[0].Partitions) < partitions ||
			slices.ContainsFunc(got.Topics[0].Partitions, func(p kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition) bool {
				return p.StartOffset < ends[p.Partition]
			}) {
			err = fmt.Errorf("stuck: got %+v, want the start offsets %v", got.Topics, ends)
		}
		return got.ErrorCode, err
	}
	deadline := time.Now().Add(poll.HangAfter)
	poll.Within(f.t, 2*poll.HangAfter, func() error {
		if stuck = f.tryNodes(checkStarts); time.Now().After(deadline) {
			return nil
		}
		return stuck
	})
	return places, stuck
}

// verify waits until all records are finished, and checks the history.
func (f *factory) verify() {
	places, stuck := f.awaitFinished()
	if stuck != nil {
		f.t.Error(stuck)
		// A leader that has skipped a partition's last jobs has nothing to save. Further jobs tell that loss from a stall.
		for key := range keys {
			f.publishKey(fmt.Sprint(key))
		}
		places, stuck = f.awaitFinished()
		must(f.t, stuck)
	}
	f.findStarts()
	f.dead = map[place]int{}
	for _, letter := range readAll(f.t, f.client, "dlq.jobs") {
		number := func(header string) int {
			n, err := strconv.Atoi(letter[header])
			must(f.t, err)
			return n
		}
		at := place{int32(number(queue.PartitionHeader)), int64(number(queue.OffsetHeader))}
		f.dead[at] = max(f.dead[at], number(queue.DeliveriesHeader))
	}
	must(f.t, f.check(places, f.promises))
}

func TestEachJobIsAcceptedOrDeadLetteredWhileNodesAreKilledAndPaused(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Set("offsets.topic.num.partitions", "1"), cluster.Set("group.share.min.record.lock.duration.ms", "1000"),
		cluster.Set("log.retention.check.interval.ms", "200"))
	cl := connectClient(t, c)
	createTopic(t, c, "jobs", partitions, 3)
	createTopic(t, c, "dlq.jobs", 1, 3)
	f := newFactory(t, cl, new(net.Dialer).DialContext, c.Bootstrap(), promises{lock: 2 * time.Second, limit: 3, ordered: true})
	ctx, stop := context.WithCancel(t.Context())
	var workers sync.WaitGroup
	defer workers.Wait()
	defer stop()
	for n := range 9 {
		workers.Go(func() { f.work(ctx, fmt.Sprint("w", n), f.dial, rand.Uint64()) })
	}
	r := rand.New(rand.NewPCG(rand.Uint64(), 0))
	load := func() {
		for range 10 {
			f.publish(r, 10)
			time.Sleep(100 * time.Millisecond)
		}
	}
	load()
	f.expireRecords(r)
	f.rejectLetters(true)
	load()
	f.deleteRecords(r)
	for round := range int(*faultTime / (2 * time.Second)) {
		load()
		n := c.All()[round%3]
		fail, repair := n.Kill, n.Start
		if round%4 == 3 {
			fail, repair = n.Pause, n.Resume
		}
		fail()
		load()
		repair()
		if round == 0 {
			f.rejectLetters(false)
		}
	}
	f.verify()
	poll.NoError(t, func() error {
		q, err := describeQueue(c, "g")
		return errors.Join(err, f.checkLost(q.Total.Lost, f.promises))
	})
}
