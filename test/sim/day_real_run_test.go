package sim_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/tcpproxy"
)

// hangLimit is how long a real day waits for anything. A busy machine does not reach it.
const hangLimit = 3 * time.Minute

// realDay is one run of a realPlan. The test's goroutine is the operator.
type realDay struct {
	*realCluster
	*truth
	ctx   context.Context
	plan  realPlan
	began time.Time
	admin *kgo.Client
	sdk   client.Client
	// forwarders has a proxy for each of the nodes' listeners.
	forwarders map[string]*tcpproxy.Proxy
	ways       []*day
	// archive is the topic of the crowd, and crowd has the histories of its readers.
	archive *day
	crowd   []*history
}

// runRealDay returns the histories of the day's ways, and those of its crowd.
func runRealDay(t *testing.T, b binaries, plan realPlan) (ways, crowd []*history) {
	c := startRealCluster(t, b, plan.nodes(), plan.does(opUpgrade))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r := &realDay{realCluster: c, ctx: ctx, plan: plan, began: time.Now(), admin: c.superClient()}
	r.setUp()
	r.each(r.startWay)
	outlastsTokens := time.Now().Add(tokenLife)
	for _, o := range plan.operations {
		r.begin(&o.operation)
		c.must(o.name, errors.Join(o.run(r, r.drawNode(o.name)), r.awaitHealth(c.nodes[0])))
		r.each(func(d *day) { r.awaitDeliveries(d, busyPartitions) })
	}
	r.begin(evening)
	time.Sleep(time.Until(outlastsTokens))
	r.each(r.endWay)
	c.must("checking the cluster in the evening", r.awaitHealth(c.nodes[0]))
	for _, d := range r.ways {
		ways = append(ways, d.history)
	}
	cancel()
	r.watching.Wait()
	return ways, r.crowd
}

func (r *realDay) setUp() {
	e := r.endpoint(superUser, r.login(superUser, false))
	sdk, err := client.Connect(r.ctx, kafkaURL(e), append(e.login.sdkOptions(), client.WithTimeout(hangLimit))...)
	r.must("connecting", err)
	r.t.Cleanup(func() { _ = sdk.Close() })
	r.sdk, r.forwarders = sdk, map[string]*tcpproxy.Proxy{}
	for _, n := range r.nodes {
		for _, address := range []string{n.kafka, n.nats, n.HTTP} {
			r.forwarders[address] = tcpproxy.Start(r.t, address)
		}
	}
	users := crowdUsers(r.plan)
	for _, p := range r.plan.ways {
		d := r.newDay(p, p.own("consumer"))
		users[p.own("consumer")], users[p.own("publisher")] = consumerPermissions(p), publisherPermissions(p)
		r.must("configuring a queue", d.configureQueue(r.ctx, sdk))
		r.ways = append(r.ways, d)
	}
	r.addUsers(r.admin, users)
	written := slices.Clone(r.ways)
	if r.plan.does(opCrowd) {
		r.archive = r.newDay(archivePlan(r.plan), "")
		written = append(written, r.archive)
	}
	r.createTopics(written)
	r.checkACLsHold()
	r.truth = watchTruth(r, written)
	r.begin(morning)
	if r.archive != nil {
		r.fillArchive()
	}
}

// checkACLsHold shows that the day's clients can do only what their ACLs allow.
func (r *realDay) checkACLsHold() {
	e := r.endpoint("stranger", r.login("stranger", true))
	stranger, err := client.Connect(r.ctx, kafkaURL(e), append(e.login.sdkOptions(), client.WithTimeout(hangLimit))...)
	r.must("connecting without ACLs", err)
	defer stranger.Close()
	if _, err := stranger.Admin().Topic(r.ctx, r.plan.ways[0].topic()); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		r.t.Fatalf("describing a topic without an ACL: got %v, want %v", err, kerr.TopicAuthorizationFailed)
	}
}

// newDay returns a day whose consumers authenticate as this user.
func (r *realDay) newDay(p dayPlan, consumer string) *day {
	return newDay(r.ctx, newHistory(p), realStage{r, p, consumer})
}

// createTopics also waits until all nodes know the users and the configs.
func (r *realDay) createTopics(days []*day) {
	failures := make([]error, len(days))
	var creating sync.WaitGroup
	for i, d := range days {
		for p := range int32(dayPartitions) {
			d.logs = append(d.logs, newPartitionLog(p, 0))
		}
		d.current = d.logs
		creating.Go(func() {
			_, failures[i] = franz.CreateTopic(r.ctx, r.admin, dayPartitions, usualNodes, d.plan.topicConfigs(), d.plan.topic())
			if failures[i] == nil && d.plan.way.hasOutput {
				_, failures[i] = franz.CreateTopic(r.ctx, r.admin, 1, usualNodes, nil, d.plan.output())
			}
		})
	}
	creating.Wait()
	r.must("creating topics", errors.Join(failures...))
}

// each calls f for all ways at the same time.
func (r *realDay) each(f func(*day)) {
	var all sync.WaitGroup
	defer all.Wait()
	for _, d := range r.ways {
		all.Go(func() { f(d) })
	}
}

func (r *realDay) begin(o *operation) {
	r.t.Logf("%4.0f s  --- %s", r.TimeOf(time.Now()).Seconds(), o.name)
	r.each(func(d *day) { d.begin(o) })
}

// note adds a line to the story of each way, and shows the day's progress.
func (r *realDay) note(format string, args ...any) {
	r.t.Logf("%4.0f s  %s", r.TimeOf(time.Now()).Seconds(), fmt.Sprintf(format, args...))
	for _, d := range r.ways {
		d.note(format, args...)
	}
}

// startWay returns when each partition has delivered. From then on, the clients are owed all records, wherever they have begun.
func (r *realDay) startWay(d *day) {
	d.writeBacklog(func(partitions []int32, size int) {
		for _, p := range partitions {
			d.write(r.appenderOf(d, p), p, size)
		}
	})
	go r.writeUntilEvening(d)
	if d.plan.has(transactions) {
		go d.transactUntilEvening()
	}
	for slot := range d.running {
		d.startConsumer(slot)
	}
	d.startPublisher()
	r.awaitDeliveries(d, dayPartitions)
	d.locked(func() { d.lastMorningID = int(d.lastID.Load()) })
}

// awaitDeliveries waits until each of the first partitions has delivered another record, and meanwhile writes to the silent ones. It comes
// after each operation, since the next one might end a stall. A way that has stalled is not waited for again.
func (r *realDay) awaitDeliveries(d *day, partitions int) {
	since, wroteAt := d.now(), d.now()
	var silent []*partitionLog
	time.Sleep(time.Second)
	r.awaitClients(d, "deliveries", func() bool {
		silent = slices.DeleteFunc(slices.Clone(d.logs[:partitions]), func(l *partitionLog) bool { return d.hasReceipt(l.number, since) })
		if d.now() >= wroteAt+time.Second {
			wroteAt = d.now()
			for _, l := range silent {
				d.write(r.appenderOf(d, l.number), l.number, 0)
			}
		}
		return len(silent) == 0
	})
	if len(silent) > 0 {
		d.locked(func() {
			d.stall = &report{span{since, d.now()}, silent[0].number, fmt.Sprint("no record came for ", hangLimit)}
		})
	}
}

// awaitClients is awaitUpTo for a way that has not stalled. It shows a long wait.
func (r *realDay) awaitClients(d *day, what string, done func() bool) {
	const patience = 30 * time.Second
	isDone := d.stall != nil
	for waited := patience; !isDone && waited <= hangLimit; waited += patience {
		if d.awaitUpTo(patience, func() bool { isDone = done(); return isDone }); !isDone {
			r.t.Logf("%4.0f s  has waited %v for the %s of %s", d.now().Seconds(), waited, what, d.plan.way.name)
		}
	}
}

func (r *realDay) endWay(d *day) {
	since := d.now()
	r.awaitDeliveries(d, dayPartitions)
	d.awaitUpTo(hangLimit, func() bool { return d.hasStoredSince(since) })
	d.stop(d.publisher)
	d.isPaused.Store(true)
	r.awaitTruth(d)
	d.locked(func() {
		for _, l := range d.logs {
			if d.plan.way.position != noPosition && d.stall == nil { // a tail may have reconnected just now
				l.owedEnd = l.next
			}
		}
	})
	r.awaitClients(d, "last records and commits", func() bool { return d.hasCaughtUp() && !d.lacksCommits() })
	d.stopConsumers()
	r.awaitTruth(d)
	d.locked(func() { d.ended = d.now() })
}

func (d *day) stopConsumers() {
	var all sync.WaitGroup
	defer all.Wait()
	for _, c := range d.running {
		all.Go(func() { d.stop(c) })
	}
}

func (r *realDay) TimeOf(moment time.Time) time.Duration { return moment.Sub(r.began) }

// realStage is the stage of one way.
type realStage struct {
	*realDay
	way      dayPlan
	consumer string
}

func (s realStage) Client() client.Client       { return s.sdk }
func (s realStage) HTTPAddress(node int) string { return s.nodes[node-1].HTTP }
func (realStage) HTTPClient() *http.Client      { return &http.Client{Transport: &http.Transport{}} }

func (realStage) sleep(ctx context.Context, length time.Duration) error {
	if length > bulkRecord { // a real timer takes far longer than that
		select {
		case <-time.After(length):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

func (s realStage) launch(c *clientHistory, main func(context.Context, endpoint)) instance {
	user := s.consumer
	if c.way != s.way.way.name {
		user = s.way.own("publisher")
	}
	e := s.endpoint(c.name, s.login(user, s.way.has(tokens)))
	if s.way.has(forwarder) {
		e.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			return dialDirectly(ctx, network, s.forwarders[address].Address())
		}
		e.DialHTTP = e.Dial
	}
	ctx, cancel := context.WithCancel(s.ctx)
	i := realInstance{cancel, make(chan struct{})}
	go func() {
		defer close(i.returned)
		main(ctx, e)
	}()
	return i
}

type realInstance struct {
	cancel   context.CancelFunc
	returned chan struct{}
}

func (i realInstance) Stop() error {
	i.cancel()
	select {
	case <-i.returned:
		return nil
	case <-time.After(hangLimit):
		return fmt.Errorf("it has not stopped within %v", hangLimit)
	}
}
