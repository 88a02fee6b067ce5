package bus

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
)

// patience is how long a test waits for what must come.
const patience = 20 * time.Second

func init() { poll.HangAfter = patience }

// node makes options for a node of the cluster that all tests speak of.
func node(id msg.NodeID) Options {
	return Options{Node: id, Cluster: "house", Secret: "open:sesame/@", Routes: "127.0.0.1:0", Log: zerolog.Nop()}
}

func start(t *testing.T, o Options) *Bus {
	t.Helper()
	b, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	b.Announce()
	return b
}

// join starts n nodes that name each other, and waits until all hear all.
func join(t *testing.T, n int) []*Bus {
	t.Helper()
	buses := make([]*Bus, n)
	routes := make([]string, n)
	for i := range buses {
		buses[i] = start(t, node(msg.NodeID(i+1)))
		routes[i] = buses[i].RoutesAddress()
	}
	for _, b := range buses {
		peer(t, b, routes...)
	}
	for _, a := range buses {
		for _, b := range buses {
			if a != b {
				poll.NoError(t, hears(a, b))
			}
		}
	}
	return buses
}

func peer(t *testing.T, b *Bus, routes ...string) {
	t.Helper()
	if err := b.SetPeers(routes); err != nil {
		t.Fatal(err)
	}
}

func hears(a, b *Bus) func() error {
	return func() error {
		return poll.Want(a.Heard(b.options.Node), "node %d does not hear node %d", a.options.Node, b.options.Node)
	}
}

func doesNotHear(a, b *Bus) func() error {
	return func() error {
		return poll.Want(!a.Heard(b.options.Node), "node %d still hears node %d", a.options.Node, b.options.Node)
	}
}

// inbox collects what a subscription delivers.
type inbox chan string

func listen(t *testing.T, b *Bus, subject string) inbox {
	t.Helper()
	box := make(inbox, 1000)
	err := b.Subscribe(subject, func(subject string, data []byte) { box <- fmt.Sprintf("%s %s", subject, data) })
	if err != nil {
		t.Fatal(err)
	}
	return box
}

func (i inbox) next(t *testing.T) string {
	t.Helper()
	select {
	case text := <-i:
		return text
	case <-time.After(patience):
		t.Fatal("nothing was delivered")
		return ""
	}
}

func publish(t *testing.T, b *Bus, subject, text string) {
	t.Helper()
	if err := b.Publish(subject, []byte(text)); err != nil {
		t.Fatal(err)
	}
}

// reaches waits until messages of one bus are delivered at the other, as subscriptions reach each node with a delay.
// Some probes may still be in flight afterwards.
func reaches(t *testing.T, from *Bus, to inbox, subject string) {
	t.Helper()
	probe := fmt.Sprint("knock of node ", from.options.Node)
	poll.Until(t, "a probe arrives", func() bool {
		publish(t, from, subject, probe)
		for {
			select {
			case got := <-to:
				if got == subject+" "+probe {
					return true
				}
			case <-time.After(10 * time.Millisecond):
				return false
			}
		}
	})
}

// isProbe reports whether a message was sent by reaches.
func isProbe(text string) bool { return strings.Contains(text, " knock of node ") }

// busGoroutines counts the goroutines of the bus, its server and its connection.
func busGoroutines() (n int, stacks string) {
	text := make([]byte, 1<<20)
	text = text[:runtime.Stack(text, true)]
	for _, stack := range strings.Split(string(text), "\n\n") {
		if strings.Contains(stack, "nats-io/") || strings.Contains(stack, "bus.(*Bus)") {
			n++
			stacks += stack + "\n\n"
		}
	}
	return n, stacks
}
