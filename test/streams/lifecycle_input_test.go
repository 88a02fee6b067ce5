//go:build e2e

package streams

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

const drivers = 12

// producer writes the inputs of a life cycle, in the order of their times but for the records of one batch.
type producer struct {
	publisher client.Publisher
	// partitions has the number of partitions of each input.
	partitions map[string]int32
	// isForeign chooses other partitions for trips than murmur2 does.
	isForeign bool
	records   int
	time      time.Time
}

// connectProducer starts a new process, so that it knows all partitions at once.
func (l *life) connectProducer() {
	_, c := connect(l.Scenario, "nats", "producer")
	for _, input := range l.version.inputs() {
		l.Await(patience, func() error {
			topic, err := c.Admin().Topic(l.t.Context(), input)
			if got, want := len(topic.Partitions), int(l.producer.partitions[input]); err == nil && got != want {
				return fmt.Errorf("got %d partitions of %s, want %d", got, input, want)
			}
			return err
		})
	}
	l.producer.publisher = c.Publisher(client.PartitionBy(client.ByPartition), client.DeliveryTimeout(5*time.Minute))
}

func (p *producer) next(topic, key, driver string) client.Message {
	p.records, p.time = p.records+1, p.time.Add(37*time.Millisecond)
	m := client.Message{Topic: topic, Key: []byte(key), Value: fmt.Append(nil, driver, " ", p.records), Time: p.time}
	m.Partition = client.ByKey(&m, int(p.partitions[topic]))
	if p.isForeign && topic == "trips" {
		m.Partition = (m.Partition + 1) % p.partitions[topic]
	}
	return m
}

// publishTrips publishes one batch.
func (l *life) publishTrips() {
	var batch []client.Message
	for range 4 {
		driver := fmt.Sprint("driver", l.Rand().IntN(drivers))
		key := driver
		if l.version.rekeys {
			key = fmt.Sprint("rider", l.Rand().IntN(40))
		}
		batch = append(batch, l.producer.next("trips", key, driver))
		if l.version.partner == "payments" && l.Rand().IntN(4) > 0 {
			batch = append(batch, l.producer.next("payments", driver, driver))
		}
	}
	l.publish(batch)
}

// publishCars gives about half of the drivers a new car, and leaves the last one without any.
func (l *life) publishCars() {
	var batch []client.Message
	for n := range drivers - 1 {
		if driver := fmt.Sprint("driver", n); n == 0 || l.Rand().IntN(2) == 0 {
			batch = append(batch, l.producer.next("cars", driver, driver))
		}
	}
	l.publish(batch)
}

func (l *life) publish(batch []client.Message) {
	var futures []*client.Future
	for _, m := range batch {
		futures = append(futures, l.producer.publisher.PublishAsync(l.t.Context(), m))
	}
	for n, f := range futures {
		ack, err := f.Wait(l.t.Context())
		must(l.t, err)
		batch[n].Offset = ack.Offset
	}
	l.history = append(l.history, batch...)
}

// read returns the committed records that a topic still has.
func (l *life) read(topic string) (records []client.Message) {
	l.Await(patience, func() error {
		records = nil
		for m, err := range l.Client().Consumer(topic, client.ReadCommitted(), client.UntilEnd()).Messages(l.t.Context()) {
			if err != nil {
				return err
			}
			records = append(records, m)
		}
		return nil
	})
	return records
}

// readInputs returns what a replay gets, in the order of times.
func (l *life) readInputs() (records []client.Message) {
	for _, input := range l.version.inputs() {
		records = append(records, l.read(input)...)
	}
	slices.SortFunc(records, func(a, b client.Message) int { return a.Time.Compare(b.Time) })
	return records
}

func (l *life) createTopic(name string, partitions int32, configs map[string]string) {
	l.Await(patience, func() error {
		err := l.Client().Admin().CreateTopic(l.t.Context(), name, client.TopicConfig{Partitions: partitions, Replicas: int16(l.nodes),
			Configs: configs})
		if errors.Is(err, client.ErrTopicExists) {
			return nil
		}
		return err
	})
}

func (l *life) setConfigs(topic string, configs map[string]string) {
	l.Await(patience, func() error { return l.Client().Admin().SetTopicConfigs(l.t.Context(), topic, configs) })
}

func (l *life) deleteBefore(tp client.TopicPartition, offset int64) {
	l.Await(patience, func() error {
		return client.DeleteMessages(l.t.Context(), l.Client(), map[client.TopicPartition]int64{tp: offset})
	})
}

func (l *life) committed() (offsets map[client.TopicPartition]int64) {
	l.Await(patience, func() error {
		group, err := l.Client().Admin().Group(l.t.Context(), rides)
		offsets = group.Committed
		return err
	})
	return offsets
}

// anyOf draws a record.
func (l *life) anyOf(records []client.Message) client.Message {
	return records[l.Rand().IntN(len(records))]
}
