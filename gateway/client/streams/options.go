package streams

import (
	"errors"
	"fmt"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// Option changes how an application runs. A duration that is zero or negative selects the default.
type Option func(*config)

type config struct {
	storage                    Storage
	instance, address          string
	commitEvery                time.Duration
	sessionTimeout, txnTimeout time.Duration
	maxIdle, silence           time.Duration
	idleTimeout, maxLead       time.Duration
	processingTimeout          time.Duration
	trustsTimestamps           bool
	watermarks                 bool
	atLeastOnce, skipFailed    bool
	deadLetters                string
	discarded                  []string
	replicas                   int16
	publisher                  []client.PublisherOption
}

func configure(opts []Option) config {
	var c config
	for _, o := range opts {
		o(&c)
	}
	if c.storage == nil {
		c.storage = memoryStorage{}
	}
	c.trustsTimestamps = c.maxLead <= 0
	for d, usual := range map[*time.Duration]time.Duration{
		&c.commitEvery: 100 * time.Millisecond, &c.sessionTimeout: 10 * time.Second, &c.txnTimeout: 10 * time.Second,
		&c.idleTimeout: 5 * time.Second, &c.maxLead: time.Hour,
	} {
		if *d <= 0 {
			*d = usual
		}
	}
	switch {
	case c.processingTimeout > 0:
	case c.atLeastOnce:
		c.processingTimeout = 5 * time.Minute
	default:
		c.processingTimeout = max(c.sessionTimeout, c.txnTimeout)
	}
	return c
}

// adaptTo returns the config with which a topology runs.
func (c config) adaptTo(t *Topology) config {
	if t.needsWatermarks && !c.watermarks {
		c.watermarks, c.idleTimeout, c.maxIdle = true, max(c.idleTimeout, c.maxIdle), 0
	}
	return c
}

func (c *config) checkDeadLetters(t *Topology) error {
	if t.hasSource(c.deadLetters) {
		return fmt.Errorf("%w: DeadLetters: topic %s is an input, so a record would fail again and again: choose another topic",
			client.ErrOption, c.deadLetters)
	}
	return nil
}

func (c *config) check() error {
	if c.watermarks && c.maxIdle > 0 {
		return fmt.Errorf("%w: MaxIdle has no effect with Watermarks, whose idle timeout replaces it: remove MaxIdle", client.ErrOption)
	}
	if !c.atLeastOnce && c.commitEvery > c.txnTimeout/2 {
		return errors.Join(client.ErrOption, errors.New("CommitEvery must be at most half of TransactionTimeout"))
	}
	return nil
}

// WithStorage keeps state elsewhere than in memory. Two instances must not share a Storage.
func WithStorage(s Storage) Option { return func(c *config) { c.storage = s } }

// InstanceName names an instance, for example after its pod. No two that run may have the same name. After a crash, the next one with the
// name aborts the open transaction at once, for which all others would wait until TransactionTimeout.
func InstanceName(name string) Option { return func(c *config) { c.instance = name } }

// Address sets what Locate returns for this instance, such as the URL at which the application answers queries.
func Address(address string) Option { return func(c *config) { c.address = address } }

// CommitEvery sets the time between commits, which is how long results wait until they are visible; 100 ms by default. While an
// instance has a backlog, it works for at least as long as its fastest commit took.
func CommitEvery(d time.Duration) Option { return func(c *config) { c.commitEvery = d } }

// SessionTimeout sets how long an instance may be silent before others take over its tasks; 10 s by default.
func SessionTimeout(d time.Duration) Option { return func(c *config) { c.sessionTimeout = d } }

// TransactionTimeout sets after how long an open transaction is aborted; 10 s by default. No record may take that long.
func TransactionTimeout(d time.Duration) Option { return func(c *config) { c.txnTimeout = d } }

// ProcessingTimeout sets how long one record, timer or final result may take. Then the context of the application's functions ends, and
// the instance gives up its tasks until they return. It tries again with twice the time. The default is the longer of SessionTimeout and
// TransactionTimeout, and five minutes with AtLeastOnce.
func ProcessingTimeout(d time.Duration) Option { return func(c *config) { c.processingTimeout = d } }

// Watermarks makes results independent of the number and the speed of instances. Event time is carried through repartition topics, and a
// record waits until all partitions before its task have passed its time. A partition without records or lag is waited for until
// idleTimeout, 5 s by default; what it gets afterwards may be late.
//
// A topology in which a repartition topic feeds a window, a join or a Processor with timers always has watermarks, and needs the option
// only for another timeout. For other topologies, all instances must set it.
func Watermarks(idleTimeout time.Duration) Option {
	return func(c *config) { c.watermarks, c.idleTimeout = true, idleTimeout }
}

// AtLeastOnce uses no transactions. After a failure, records may be processed again, and then count twice in state and output.
func AtLeastOnce() Option { return func(c *config) { c.atLeastOnce = true } }

// MaxIdle sets how long a task with several inputs waits for one that has no records, before it goes on with the others (Kafka's
// max.task.idle.ms). By default it waits only for records that the cluster is known to have, and those that this instance has yet to
// repartition. In a topology that always has watermarks, it can only raise their idle timeout.
func MaxIdle(d time.Duration) Option { return func(c *config) { c.maxIdle = d } }

// MaxLead sets how far an event time may be ahead of the machine's clock in a topology with windows or timers. A later one would close all
// windows before it, so its record fails when it reaches state or a repartition topic. By default, it may be an hour ahead of the clock or
// of its record's timestamp: the cluster has checked that timestamp, and the machine's clock may be slow. A Driver accepts any time.
func MaxLead(d time.Duration) Option { return func(c *config) { c.maxLead = d } }

// CloseAfterSilence lets the stream time of a task advance with the machine's clock once it has had no records for this long, and no lag.
// That closes its last windows, which otherwise wait for a later record. Records that arrive afterwards may be late.
func CloseAfterSilence(d time.Duration) Option { return func(c *config) { c.silence = d } }

// SkipFailed has a step log, count and skip a record that it can't decode or encode, or for which its function fails or panics. By default
// that stops the application. What earlier steps have done with the record counts. An error of a Serde that is not serde.ErrInvalid, such
// as that of an unreachable registry, always stops it. The default log gets ten records of a step in a minute: see client.WithLogger.
func SkipFailed() Option { return func(c *config) { c.skipFailed = true } }

// DeadLetters is SkipFailed, and writes the input message to a topic, with headers that name its place, the step and the error.
func DeadLetters(topic string) Option {
	return func(c *config) { c.skipFailed, c.deadLetters = true, topic }
}

// DiscardRepartitioned gives up the unprocessed records of Repartition or Rekey steps that the topology no longer has, or whose topics were
// deleted. Without it, Run fails rather than lose them. Remove it once the application runs, and the topics of former steps are deleted.
func DiscardRepartitioned(steps ...string) Option {
	return func(c *config) { c.discarded = append(c.discarded, steps...) }
}

// Replicas sets the replication factor of new internal topics; that of the cluster by default.
func Replicas(n int16) Option { return func(c *config) { c.replicas = n } }

// PublishWith sets options for all that the application writes, such as client.Compress. The partitioner can't be replaced.
func PublishWith(opts ...client.PublisherOption) Option {
	return func(c *config) { c.publisher = append(c.publisher, opts...) }
}
