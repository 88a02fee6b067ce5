package activity

import (
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/troupe/troupe/gateway/auth"
)

const (
	// maxClients bounds the clients that a node tells apart. From half as many on, new ones are told apart only by user and address, and
	// from three quarters on only by user. So one who invents names can't hide the others.
	maxClients = 4096
	// maxNameBytes is how much of a client's id, library and user is kept.
	maxNameBytes = 128
)

// The protocols of clients.
const (
	Kafka = "kafka"
	NATS  = "nats"
	HTTP  = "http"
)

// Others is the ID of clients that are counted together, as there are too many.
const Others = "(others)"

// Client is what connections have in common that are counted together.
type Client struct {
	Protocol string     `json:"protocol"`
	User     string     `json:"user"`
	Address  netip.Addr `json:"address"`
	// ID is Kafka's client id, the name of a NATS connection, or HTTP's User-Agent.
	ID      string `json:"id"`
	Library string `json:"library"`
	Version string `json:"version"`
}

// HTTPClient describes the sender of an HTTP request. Its library is the first product in its User-Agent.
func HTTPClient(c *auth.Client) Client {
	product, _, _ := strings.Cut(c.UserAgent, " ")
	library, version, _ := strings.Cut(product, "/")
	return Client{Protocol: HTTP, User: c.Principal.Name, Address: c.Address, ID: c.UserAgent, Library: library, Version: version}
}

// Clip returns a copy of as much of a name as is reported.
func Clip(name string) string { return strings.Clone(Cut(name)) }

// Clipped applies Clip to each name.
func (c Client) Clipped() Client { return c.withNames(Clip) }

// Cut is Clip without the copy.
func Cut(name string) string { return name[:min(len(name), maxNameBytes)] }

func (c Client) withNames(f func(string) string) Client {
	c.User, c.ID, c.Library, c.Version = f(c.User), f(c.ID), f(c.Library), f(c.Version)
	return c
}

// Client returns the counters of a client, or nil while nothing is measured. They are for immediate use.
func (m *Monitor) Client(c Client) *Counters {
	s := m.measurement()
	if s == nil {
		return nil
	}
	c = c.withNames(Cut)
	for _, try := range [...]struct {
		key   Client
		limit int64
	}{
		{c, maxClients / 2},
		{Client{Protocol: c.Protocol, User: c.User, Address: c.Address, ID: Others}, maxClients * 3 / 4},
		{Client{Protocol: c.Protocol, User: c.User, ID: Others}, maxClients - 1},
	} {
		if found := s.clients.find(try.key); found != nil {
			return found
		}
		if s.clients.size.Load() < try.limit {
			return s.clients.add(try.key.Clipped(), s)
		}
	}
	return s.clients.add(Client{User: Others, ID: Others}, s)
}

// table has the counters that were used within the window. Finding them takes no lock.
type table[K comparable] struct {
	all  sync.Map // K → *Counters
	size atomic.Int64
}

func (t *table[K]) find(key K) *Counters {
	found, _ := t.all.Load(key)
	c, _ := found.(*Counters)
	return c
}

// add returns the counters of a key, which are new if it has none.
func (t *table[K]) add(key K, of *measurement) *Counters {
	if found := t.find(key); found != nil {
		return found
	}
	c, existed := t.all.LoadOrStore(key, &Counters{of: of})
	if !existed {
		t.size.Add(1)
	}
	return c.(*Counters)
}

func (t *table[K]) sample() {
	for key, value := range t.all.Range {
		c := value.(*Counters)
		c.sample()
		if c.idle > Window {
			c.removed.Store(true)
			t.all.Delete(key)
			t.size.Add(-1)
		}
	}
}

func (t *table[K]) clear() { t.all.Clear() }
