//go:build e2e

package streams

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

// The shop is an application whose results do not depend on how its inputs interleave, so a model can predict them. An order has a customer
// as its key, and "ITEM NUMBER" as its value. A payment has the same key and time.

const (
	partitions = 3
	window     = 2 * time.Second
	grace      = 500 * time.Millisecond
)

var (
	shopOutputs = []string{"sold", "busy", "paid", "reminded"}
	shopTopics  = append([]string{"orders", "payments"}, shopOutputs...)
)

func text(name string) serde.Topic[string, string] {
	return serde.Topic[string, string]{Name: name, Key: serde.String(), Value: serde.String()}
}

func sprint[V any](s streams.Stream[string, V]) streams.Stream[string, string] {
	return streams.Map(s, func(_ context.Context, _ string, v V) (string, error) { return fmt.Sprint(v), nil })
}

func itemOf(order string) string { return strings.Fields(order)[0] }

func shop() *streams.Topology {
	t := streams.NewTopology("shop")
	orders := streams.From(t, text("orders"))
	byItem := streams.Rekey(orders, "by-item", serde.String(), func(_, order string) string { return itemOf(order) })
	sprint(streams.Count(byItem, "sold").Updates()).To(text("sold"))
	busy := streams.CountWindows(orders, "busy", streams.Tumbling(window).Grace(grace).Final()).Updates()
	sprint(streams.MapKey(busy, func(w streams.Windowed[string], _ int64) string { return windowName(w.Key, w.Start) })).To(text("busy"))
	streams.JoinStreams(orders, streams.From(t, text("payments")), "paid", streams.Within(0, time.Hour),
		func(_ context.Context, _, order, payment string) (string, error) { return order + " " + payment, nil }).To(text("paid"))
	streams.Process(orders, "reminded", reminders).To(text("reminded"))
	return t
}

func windowName(customer string, start time.Time) string {
	return fmt.Sprint(customer, "@", start.UnixMilli())
}

type reminding = *streams.Context[string, string, string]

// reminders emits each order a second later: by the machine's clock if it is one of the first item, and else by event time.
var reminders = streams.Processor[string, string, string, string]{
	State: serde.String(),
	OnRecord: func(_ context.Context, p reminding, r streams.Record[string, string]) error {
		timer := streams.Timer[string]{Key: r.Value, At: r.Time.Add(time.Second)}
		if itemOf(r.Value) == "item0" {
			timer.At, timer.WallClock = p.Now().Add(time.Second), true
		}
		return errors.Join(p.Put(r.Value, r.Key), p.SetTimer(timer))
	},
	OnTimer: func(_ context.Context, p reminding, timer streams.Timer[string]) error {
		customer, _, err := p.Get(timer.Key)
		return errors.Join(err, p.Delete(timer.Key), p.Emit(streams.Record[string, string]{Key: customer, Value: timer.Key}))
	},
}

// model makes up the shop's input, and knows its results.
type model struct {
	random *rand.Rand
	start  time.Time
	orders int
	sold   map[string]int
	busy   map[string]int
	latest [partitions]time.Time
	want   results
}

func newModel(seed uint64) *model {
	return &model{random: rand.New(rand.NewPCG(seed, 0)), start: time.Now().Add(-time.Hour).Truncate(time.Second), sold: map[string]int{},
		busy: map[string]int{}, want: results{}}
}

func partitionOf(key string) int32 {
	return client.ByKey(&client.Message{Key: []byte(key)}, partitions)
}

// next returns n orders, and the payments of most. Their times differ, and some are late for their windows.
func (m *model) next(n int) (messages []client.Message) {
	for range n {
		m.orders++
		customer, item := fmt.Sprint("customer", m.random.IntN(12)), fmt.Sprint("item", m.random.IntN(7))
		at := m.start.Add(time.Duration(m.orders*101-m.random.IntN(12)*100) * time.Millisecond)
		order := fmt.Sprint(item, " ", m.orders)
		messages = append(messages, m.order(customer, order, at))
		m.want.add("reminded", customer, order)
		if start := at.Truncate(window); m.latest[partitionOf(customer)].Before(start.Add(window + grace)) {
			m.busy[windowName(customer, start)]++
		}
		if m.random.IntN(4) > 0 {
			payment := fmt.Sprint("payment", m.orders)
			messages = append(messages, client.Message{Topic: "payments", Key: []byte(customer), Value: []byte(payment), Time: at})
			m.want.add("paid", customer, order+" "+payment)
		}
	}
	return messages
}

func (m *model) order(customer, order string, at time.Time) client.Message {
	m.sold[itemOf(order)]++
	m.want.add("sold", itemOf(order), fmt.Sprint(m.sold[itemOf(order)]))
	if p := partitionOf(customer); at.After(m.latest[p]) {
		m.latest[p] = at
	}
	return client.Message{Topic: "orders", Key: []byte(customer), Value: []byte(order), Time: at}
}

// last returns an order for each partition that closes all windows, and fires all timers, but its own.
func (m *model) last() (messages []client.Message) {
	end := m.start.Add(time.Duration(m.orders)*101*time.Millisecond + time.Minute)
	for n := 0; len(messages) < partitions; n++ {
		if customer := fmt.Sprint("last", n); int(partitionOf(customer)) == len(messages) {
			messages = append(messages, m.order(customer, "last "+customer, end))
		}
	}
	for name, n := range m.busy {
		m.want.add("busy", name, fmt.Sprint(n))
	}
	return messages
}

// results says how often each message is in the output.
type results map[string]int

func (r results) add(topic, key, value string) { r[topic+": "+key+"="+value]++ }

var errIncomplete = errors.New("results are missing")

// check compares the committed messages of topics with r. The error is errIncomplete if it can't read, or some are only missing.
func (r results) check(ctx context.Context, c client.Client, topics ...string) error {
	got := results{}
	for _, topic := range topics {
		for m, err := range c.Consumer(topic, client.ReadCommitted(), client.UntilEnd()).Messages(ctx) {
			if err != nil {
				return fmt.Errorf("%w: %w", errIncomplete, err)
			}
			got.add(topic, string(m.Key), string(m.Value))
		}
	}
	if surplus := got.beyond(r); surplus != nil {
		return fmt.Errorf("got %d results too often: %s; and want %d more: %s", len(surplus), some(surplus), len(r.beyond(got)),
			some(r.beyond(got)))
	}
	if missing := r.beyond(got); missing != nil {
		return fmt.Errorf("%w: want %d more of %d: %s", errIncomplete, len(missing), len(r), some(missing))
	}
	return nil
}

func (r results) beyond(other results) (more []string) {
	for _, result := range slices.Sorted(maps.Keys(r)) {
		if r[result] > other[result] {
			more = append(more, result)
		}
	}
	return more
}

func some(all []string) string { return fmt.Sprintf("%q", all[:min(len(all), 10)]) }

// await waits until the topics have exactly these results.
func (r results) await(ctx context.Context, c client.Client, topics ...string) error {
	for deadline := time.Now().Add(3 * time.Minute); ; time.Sleep(500 * time.Millisecond) {
		if err := r.check(ctx, c, topics...); !errors.Is(err, errIncomplete) || time.Now().After(deadline) || ctx.Err() != nil {
			return err
		}
	}
}
