package brokersim

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/mirror/link"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// site is one of two clusters in a synctest bubble. Its nodes run the product's links from the other one.
type site struct {
	*Cluster
	other *site
	links map[*life]*linksOfProcess
	ended bool
	// connectDelay is how long a link takes to connect to its own cluster, and connecting how many do so.
	connectDelay, connecting atomic.Int64
	// unplugged has the addresses that neither accept nor refuse the connections of links.
	unplugged sync.Map
}

// linksOfProcess are guests of both clusters, whose machines die with the process.
type linksOfProcess struct {
	*link.Manager
	here, there *Machine
}

func newPair(t *testing.T, seed uint64, opts ...Option) (east, west *site) {
	open := func(seed uint64, id string, beside *Cluster) *site {
		knobs := drawKnobs(seed, Stream(seed, streamCluster))
		knobs.files = false
		c := New(t, append([]Option{Seed(seed), func(o *options) { o.id, o.beside, o.knobs = id, beside, &knobs }}, opts...)...)
		c.Dialer()
		return &site{Cluster: c, links: map[*life]*linksOfProcess{}}
	}
	east = open(2*seed, "east", nil)
	west = open(2*seed+1, "west", east.Cluster)
	east.other, west.other = west, east
	east.guests.others, west.guests.others, west.guests.wake = west.guests, east.guests, east.guests.wake
	east.startLinks()
	west.startLinks()
	t.Cleanup(func() {
		for _, s := range []*site{east, west} {
			s.ended = true
			for _, l := range s.links {
				l.end()
			}
		}
		east.Run(time.Second)
		time.Sleep(time.Hour) // for the requests that no process answers
		synctest.Wait()
	})
	return east, west
}

// startLinks gives each process its links as soon as it accepts clients.
func (s *site) startLinks() {
	if s.ended {
		return
	}
	s.clock.AfterFunc(gatewayPoll, s.startLinks)
	for _, n := range s.nodes {
		if s.links[n.life] != nil || !n.running() {
			continue
		}
		if _, open := n.inside.Kafka(); !open {
			continue
		}
		l, life, as := &linksOfProcess{here: s.Machine(), there: s.other.Machine()}, n.life, auth.NewLinkClient()
		l.here.session = &auth.Session{Principal: as.Principal, Mechanism: as.Mechanism}
		var err error
		l.Manager, err = n.inside.RunLinks(link.Options{Dial: s.other.dialerOf(l.there),
			Connect: func() (*kgo.Client, error) {
				s.connecting.Add(1)
				defer s.connecting.Add(-1)
				time.Sleep(time.Duration(s.connectDelay.Load()))
				return s.connect(l.here, kgo.SeedBrokers(s.guests.kafkaAddresses[n.id-1]))
			},
			Schedule: func(f func()) { s.guests.ask(0, func() { life.do(f) }) },
		}, clock.System()) // that of the bubble
		if err != nil {
			s.violated("start", "the links of node %d did not start: %v", n.id, err)
		}
		s.links[life] = l
	}
}

func (s *site) dialerOf(from *Machine) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, host string) (net.Conn, error) {
		if _, silent := s.unplugged.Load(host); silent {
			<-ctx.Done()
			return nil, &net.OpError{Op: "dial", Net: network, Err: ctx.Err()}
		}
		return from.Dial(ctx, network, host)
	}
}

func (l *linksOfProcess) end() {
	l.here.Kill()
	l.there.Kill()
	go l.Close(context.Background())
}

func (s *site) connect(from *Machine, opts ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(s.guests.kafkaAddresses...), kgo.Dialer(from.Dial), kgo.AlwaysRetryEOF(),
		kgo.MetadataMinAge(50 * time.Millisecond), kgo.DisableClientMetrics()}, opts...)...)
}

// crash cuts the power of a random node, which starts again after a second.
func (s *site) crash() {
	s.onSimulation(func() {
		n := s.nodes[s.random.IntN(len(s.nodes))]
		if l := s.links[n.life]; l != nil && n.running() {
			l.end()
			s.PowerLoss(int(n.id))
			s.clock.AfterFunc(time.Second, func() { s.Restart(int(n.id)) })
		}
	})
}

// operate is an adminapi.Client for the routes of links. Each request goes to a random node.
func (s *site) operate(ctx context.Context, _, path string, request, response any) (err error) {
	var to *linksOfProcess
	s.onSimulation(func() {
		if n := s.nodes[s.random.IntN(len(s.nodes))]; n.running() {
			to = s.links[n.life]
		}
	})
	if to == nil || ctx.Err() != nil {
		return errors.Join(errRefused, ctx.Err())
	}
	var result any
	switch parts := strings.Split(strings.TrimPrefix(path, "/admin/"), "/"); len(parts) {
	case 1:
		result = to.List(ctx)
	case 2:
		result, err = to.Status(ctx, parts[1])
	default:
		var change linkapi.Change
		if err = throughJSON(request, &change); err == nil {
			result, err = to.Change(ctx, parts[1], linkapi.Action(parts[2]), &change)
		}
	}
	return errors.Join(err, throughJSON(result, response))
}

func throughJSON(from, to any) error {
	text, err := json.Marshal(from)
	return errors.Join(err, json.Unmarshal(text, to))
}
