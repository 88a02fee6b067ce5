package sim_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// In these operations other clients take what a node has: its bandwidth and buffers, or its connections.

const (
	crowdSize, crowdWaves = 12, 2
	// Each busy partition of the archive has more than one fetch of the crowd.
	archiveRecords, archiveRecordBytes = 1200, 4 * kilobyte
	crowdFetchBytes, crowdPageRecords  = 4 * megabyte, 10000
)

var crowdWays = []string{"NATS fetch", "SDK consumer over NATS", "Kafka fetch", "HTTP stream"}

func archivePlan(p realPlan) dayPlan { return crowdPlan(p, 0, 0) }

// crowdPlan returns the plan of a reader. Those of a wave have the same way and draw the same node, but each has its own traits.
func crowdPlan(p realPlan, wave, reader int) dayPlan {
	name := crowdWays[(p.dice().draw(len(crowdWays), "way of the crowd")+wave)%len(crowdWays)]
	plan := p.planOf(findWay(name))
	plan.suffix, plan.isInCrowd, plan.latest, plan.hasBacklog = "-archive", true, false, false
	plan.traits = plan.traitsWhere(func(t *trait) bool {
		return (t.name == noCount || t.name == tokens) && plan.oneIn(t.oneIn, fmt.Sprint(t.name, " of reader ", reader))
	})
	return plan
}

func crowdUser(p realPlan, reader int) string {
	if p.dice().oneIn(2, "the crowd is one principal") {
		reader = 0
	}
	return fmt.Sprint("reader-", reader)
}

func crowdUsers(p realPlan) map[string][]permission {
	users := map[string][]permission{}
	for reader := range crowdSize {
		users[crowdUser(p, reader)] = consumerPermissions(archivePlan(p))
	}
	return users
}

func (r *realDay) fillArchive() {
	padding := strings.Repeat("x", archiveRecordBytes) + bulkPadding
	for range archiveRecords {
		for p := range int32(busyPartitions) {
			r.appenderOf(r.archive, p).Append(r.archive.newPaddedOrder(p, padding).record())
		}
	}
	r.must("filling the archive", r.writer.Flush(r.ctx))
	r.awaitTruth(r.archive)
}

// crowdNode lets readers of another topic catch up at the same time. The oracle judges each of them, too. Then an audience follows
// that topic.
func (r *realDay) crowdNode(n *realNode) error {
	during := r.ways[0].currentOperation()
	for wave := range crowdWaves {
		r.note("%d readers catch up with %s", crowdSize, crowdPlan(r.plan, wave, 0).way.name)
		var readers sync.WaitGroup
		for reader := range crowdSize {
			d := r.newDay(crowdPlan(r.plan, wave, reader), crowdUser(r.plan, reader))
			d.copyLogs(r.archive)
			r.crowd = append(r.crowd, d.history)
			readers.Go(func() {
				d.begin(during)
				d.startConsumer(0)
				d.awaitUpTo(hangLimit, d.hasReachedEnds)
				d.stopConsumers()
				d.locked(func() { d.ended = d.now() })
			})
		}
		readers.Wait()
	}
	r.note("the readers have left")
	return r.entertainAudience(n, during.name != opCrowd)
}

func (d *day) currentOperation() (o *operation) {
	d.locked(func() { o = d.periods[len(d.periods)-1].operation })
	return o
}

// copyLogs gives a day the records of another, without their receipts.
func (d *day) copyLogs(from *day) {
	from.mu.Lock()
	defer from.mu.Unlock()
	for _, original := range from.logs {
		l := newPartitionLog(original.number, 0)
		l.owedEnd = original.next
		for _, r := range original.records {
			l.records = append(l.records, new(*r))
		}
		d.logs = append(d.logs, l)
	}
	d.current, d.problems = d.logs, slices.Clone(from.problems)
}

// hasReachedEnds reports whether the only client has the last record of each partition, or was told to go on behind it. It needs the lock.
func (d *day) hasReachedEnds() bool {
	return !slices.ContainsFunc(d.logs, func(l *partitionLog) bool {
		last := l.lastRecord()
		isPast := func(claim nextOffset) bool { return claim.partition == l.number && claim.next > last.offset }
		return last != nil && !d.handled[last.id] && !slices.ContainsFunc(d.clients[0].nexts, isPast)
	})
}

// The ways of the clients that find a node full.
const natsNewcomer, kafkaNewcomer = "new NATS connection", "new Kafka connection"

// fillNode opens connections until a node rejects one, as applications do that leak them. Then the consumers have to connect again.
func (r *realDay) fillNode(n *realNode) error {
	overNATS, natsErr := r.leak(natsNewcomer, maxNATSConnections, n.connectOverNATS)
	overKafka, kafkaErr := r.leak(kafkaNewcomer, maxKafkaConnections, n.connectOverKafka)
	held := append(overNATS, overKafka...)
	r.note("node %d has %d more connections, and the consumers lose theirs", n.id, len(held))
	r.each(func(d *day) {
		var running []*dayClient
		d.locked(func() { running = slices.Clone(d.running) })
		for _, c := range running {
			c.closeConnections()
		}
	})
	time.Sleep(realOutage / 2)
	for _, conn := range held {
		conn.Close()
	}
	r.note("node %d has room again", n.id)
	return errors.Join(natsErr, kafkaErr)
}

// errWrongCredentials marks a rejection after which a client has no reason to try again.
var errWrongCredentials = errors.New("its valid credentials are rejected")

// leak connects as the consumers of each way in turn, until that fails. It uses passwords, whose connections don't expire.
func (r *realDay) leak(way string, limit int, connect func(context.Context, *login) (closer, error)) (held []closer, _ error) {
	for i := range 2 * limit {
		d := r.ways[i%len(r.ways)]
		conn, err := connect(r.ctx, r.login(d.plan.own("consumer"), false))
		if errors.Is(err, errWrongCredentials) {
			c := &dayClient{endpoint: endpoint{Name: "a newcomer"}, day: d, seen: &clientHistory{name: "a newcomer", way: way}}
			d.locked(func() { d.clients = append(d.clients, c.seen) })
			c.gaveUp(err)
		}
		if err != nil {
			r.note("a %s fails after %d others: %v", way, len(held), err)
			return held, nil
		}
		held = append(held, conn)
	}
	return held, fmt.Errorf("a %s: got no rejection after %d others, want one near the limit of %d", way, len(held), limit)
}

type closer interface{ Close() }

func (n *realNode) connectOverNATS(_ context.Context, as *login) (closer, error) {
	conn, err := nats.Connect(n.nats, append(as.natsOptions(), nats.NoReconnect(), nats.ErrorHandler(ignoreNATSError))...)
	if err != nil && strings.Contains(strings.ToLower(err.Error()), nats.AUTHORIZATION_ERR) {
		err = fmt.Errorf("%w: %w", errWrongCredentials, err)
	}
	return conn, err
}

func (n *realNode) connectOverKafka(ctx context.Context, as *login) (closer, error) {
	cl, err := kgo.NewClient(append(as.franzOptions(dialDirectly), kgo.SeedBrokers(n.kafka), kgo.DisableClientMetrics())...)
	if err != nil {
		return nil, err
	}
	if _, err = cl.SeedBrokers()[0].Request(ctx, kmsg.NewPtrApiVersionsRequest()); err != nil {
		cl.Close()
	}
	if errors.Is(err, kerr.SaslAuthenticationFailed) {
		err = fmt.Errorf("%w: %w", errWrongCredentials, err)
	}
	return cl, err
}
