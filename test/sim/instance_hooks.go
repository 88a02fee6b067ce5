package sim

import (
	"context"
	"fmt"
	"net"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/test/sim/internal/proxy"
)

// The hooks of an instance's clients tell the timeline and Search what the application sees. Clients may hold locks meanwhile, so
// nothing here waits.

// clientHooks returns hooks for the Go client that also call those in opts.
func (i *Instance) clientHooks(opts []client.Option) client.Hooks {
	probe := client.NewMemory().Connect(opts...) // only a client can read options
	defer probe.Close()
	_, own := clientinternal.Observers(probe)
	hooks := own
	hooks.Rebalance = func(r client.RebalanceInfo) {
		i.sawCallback("has finished OnLost", r.Lost, false)
		i.sawCallback("has finished OnRevoked", r.Revoked, true)
		i.sawCallback("has finished OnAssigned", r.Assigned, false)
		if own.Rebalance != nil {
			own.Rebalance(r)
		}
	}
	if i.trial == nil {
		return hooks
	}
	hooks.Receive = func(ctx context.Context, m *client.Message) (context.Context, func(error)) {
		i.sawDelivery(m.Topic, m.Partition, m.Offset)
		if own.Receive == nil {
			return ctx, nil
		}
		return own.Receive(ctx, m)
	}
	hooks.Publish = func(ctx context.Context, m *client.Message) func(client.Ack, error) {
		var after func(client.Ack, error)
		if own.Publish != nil {
			after = own.Publish(ctx, m)
		}
		topic := m.Topic
		i.sawPublish(topic, beforeProcessing)
		return func(ack client.Ack, err error) {
			if err == nil {
				i.sawPublish(topic, afterProcessing)
			}
			if after != nil {
				after(ack, err)
			}
		}
	}
	return hooks
}

// FranzOptions returns the options that connect a franz-go client to the cluster, followed by opts. They also show the client's
// deliveries and callbacks to the simulation. franz-go reports callbacks only to its logger, so kgo.WithLogger hides them.
//
//	cl, err := kgo.NewClient(e.FranzOptions(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))...)
func (e Endpoint) FranzOptions(opts ...kgo.Opt) []kgo.Opt {
	all := []kgo.Opt{kgo.SeedBrokers(e.Brokers...), kgo.Dialer(e.Dial)}
	if e.instance != nil {
		all = append(all, kgo.WithHooks(franzHooks{e.instance}), kgo.WithLogger(franzHooks{e.instance}))
	}
	return append(all, opts...)
}

type franzHooks struct{ instance *Instance }

// OnFetchRecordUnbuffered implements kgo.HookFetchRecordUnbuffered.
func (h franzHooks) OnFetchRecordUnbuffered(r *kgo.Record, polled bool) {
	if polled {
		h.instance.sawDelivery(r.Topic, r.Partition, r.Offset)
	}
}

// OnProduceRecordBuffered implements kgo.HookProduceRecordBuffered.
func (h franzHooks) OnProduceRecordBuffered(r *kgo.Record) {
	h.instance.sawPublish(r.Topic, beforeProcessing)
}

// OnProduceRecordUnbuffered implements kgo.HookProduceRecordUnbuffered.
func (h franzHooks) OnProduceRecordUnbuffered(r *kgo.Record, err error) {
	if err == nil {
		h.instance.sawPublish(r.Topic, afterProcessing)
	}
}

// Level implements kgo.Logger.
func (franzHooks) Level() kgo.LogLevel { return kgo.LogLevelDebug }

// Log implements kgo.Logger.
func (h franzHooks) Log(_ kgo.LogLevel, message string, fields ...any) {
	change, ok := strings.CutPrefix(message, "entering OnPartitions")
	if !ok {
		return
	}
	var partitions []client.TopicPartition
	for _, field := range fields {
		var topics map[string][]int32
		if v, to := reflect.ValueOf(field), reflect.ValueOf(&topics).Elem(); v.IsValid() && v.Type().AssignableTo(to.Type()) {
			to.Set(v) // its type is private
		}
		for topic, numbers := range topics {
			for _, n := range numbers {
				partitions = append(partitions, client.TopicPartition{Topic: topic, Partition: n})
			}
		}
	}
	h.instance.sawCallback("enters OnPartitions"+change, partitions, change == "Revoked")
}

// watchedConn shows an instance's Kafka requests to the timeline. Clients write each one with a single call.
type watchedConn struct {
	net.Conn
	instance *Instance
}

func (c watchedConn) Write(data []byte) (int, error) {
	c.instance.scenario.timeline.sawRequest(c.instance.name, proxy.DecodeRequest(data))
	return c.Conn.Write(data)
}

func (i *Instance) sawCallback(what string, partitions []client.TopicPartition, revoked bool) {
	if len(partitions) == 0 || i.alive.Err() != nil {
		return
	}
	i.scenario.timeline.addEvent(timelineEvent{
		text: fmt.Sprintf("%s %s(%s)", i.name, what, formatPartitions(partitions)), instance: i.name, partitions: slices.Clone(partitions),
	})
	if i.trial != nil {
		i.trial.records.setRevoked(i.name, partitions, revoked)
		if revoked {
			i.trial.sawRevocation(i.name)
		}
	}
}

func (i *Instance) sawDelivery(topic string, partition int32, offset int64) {
	if i.trial != nil && i.alive.Err() == nil {
		p := client.TopicPartition{Topic: topic, Partition: partition}
		i.trial.sawDelivery(i.name, p, offset, offset+1)
		i.trial.timeline.sawRead(i.name, p, offset)
	}
}

// sawPublish is called before a record is published, and after it was acknowledged.
func (i *Instance) sawPublish(topic string, when moment) {
	x := i.trial
	if x == nil || x.app.Output == "" || topic != x.app.Output {
		return
	}
	t := x.reach(when, i.name, 1)
	if t == nil {
		return
	}
	text := fmt.Sprintf("%s a record (publishing to %s)", when, topic)
	if when == beforeProcessing && t.fault.slow {
		i.note(slowWritesNote)
		i.machine.DelayPublishes(t.springAround(text, 0))
	} else {
		t.spring(text)
	}
}
