package dropin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/network/endpoint"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/coordinator/bootstrap"
)

// Brokers with dedicated controllers know only these. A node in a controller's place would get partitions that clients can't reach. So
// the controller with the lowest address only tells brokers their seeds, and the usual rules for seeds do the rest.
const (
	announceInterval = 500 * time.Millisecond
	// gatherTime is how long a controller that knows no member listens before it lets brokers form a cluster. If it has lost its
	// file, the running members announce themselves meanwhile.
	gatherTime      = 4 * announceInterval
	announceTimeout = 10 * time.Second
	// A controller remembers brokersKept brokers, and reads announcementBytes from each.
	brokersKept       = 100
	announcementBytes = 512
	// onlyForBrokers is the response to other requests, by which nodes recognize a dedicated controller.
	onlyForBrokers = "this port is only for brokers"
)

// announcement is a broker's request. The response is the list of its seeds, or null if it has to repeat the request.
type announcement struct {
	ID     int32  `json:"id"`
	Peer   string `json:"peer"`
	Member bool   `json:"member"`
}

// Controller stands in for a dedicated controller.
type Controller struct {
	ID      int32
	Address string
	dir     string

	mu sync.Mutex
	// members have belonged to the cluster, and are stored. founders are the empty brokers that came within gatherTime of the first.
	members, founders map[int32]string
	first             time.Time
}

func (c *Controller) file() string { return filepath.Join(c.dir, "brokers.json") }

func (c *Controller) load() error {
	c.members, c.founders = map[int32]string{}, map[int32]string{}
	text, err := os.ReadFile(c.file())
	if os.IsNotExist(err) {
		return datadir.Make(c.dir)
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(text, &c.members)
}

// Serve responds to brokers until ctx ends.
func (c *Controller) Serve(ctx context.Context, l net.Listener) error {
	if err := c.load(); err != nil {
		return fmt.Errorf("reading %s: %w", c.file(), err)
	}
	server := &http.Server{ReadTimeout: announceTimeout, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var a announcement
		err := json.NewDecoder(io.LimitReader(r.Body, announcementBytes)).Decode(&a)
		if err != nil || portOf(a.Peer) == "" || r.Method != http.MethodPut {
			http.Error(w, onlyForBrokers, http.StatusBadRequest)
			return
		}
		seeds, err := c.introduce(a, time.Now())
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		_ = json.NewEncoder(w).Encode(seeds) // the broker repeats its request
	})}
	defer context.AfterFunc(ctx, func() { server.Close() })()
	if err := server.Serve(l); ctx.Err() == nil {
		return err
	}
	return nil
}

// introduce returns the seeds for a broker. All get the same list, which empty seeds need to form a cluster.
func (c *Controller) introduce(a announcement, now time.Time) ([]string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if old, known := c.members[a.ID]; old != a.Peer && (known || a.Member && len(c.members) < brokersKept) {
		next := maps.Clone(c.members)
		next[a.ID] = a.Peer
		text, _ := json.Marshal(next) // it can't fail for this type
		if err := datadir.WriteDurably(c.file(), text); err != nil {
			return nil, err
		}
		c.members = next
	}
	if len(c.members) > 0 {
		return slices.Sorted(maps.Values(c.members)), nil
	}
	if c.first.IsZero() {
		c.first = now
	}
	if now.Sub(c.first) < gatherTime && len(c.founders) < brokersKept {
		c.founders[a.ID] = a.Peer
		return nil, nil
	}
	return slices.Sorted(maps.Values(c.founders)), nil
}

// Broker is a node whose controllers may be dedicated ones.
type Broker struct {
	id                    int32
	peer, dir, controller string
	// brokers is the controller's last response, a []string.
	brokers atomic.Value
}

// Discovered returns the addresses that the controller has for the brokers now. They change when containers are re-created.
func (b *Broker) Discovered() []string {
	addresses, _ := b.brokers.Load().([]string)
	return addresses
}

// errNoRendezvous means that the controller has accepted the connection but not the request, as a node does.
var errNoRendezvous = errors.New("it is not a dedicated controller")

// FindSeeds returns the node's seeds: the given ones if the controllers are nodes, and none if it has its cluster already. It announces
// the node until ctx ends.
func (b *Broker) FindSeeds(ctx context.Context, controllers []string, log zerolog.Logger) ([]string, error) {
	at, err := endpoint.Advertised(ctx, b.peer, b.peer, log)
	if err != nil {
		return nil, err
	}
	b.peer = endpoint.HostPort(at)
	found := make(chan []string, 1)
	go b.keepAnnouncing(ctx, controllers, found, loglimit.New(log, nil))
	if isMember(b.dir, b.id) {
		return nil, nil
	}
	select {
	case seeds := <-found:
		return seeds, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (b *Broker) keepAnnouncing(ctx context.Context, controllers []string, found chan<- []string, log *loglimit.Limiter) {
	var once sync.Once
	defer once.Do(func() { found <- controllers })
	for rejected := 0; rejected < 3; { // a controller that stops can break one request
		switch seeds, err := b.announce(ctx); {
		case errors.Is(err, errNoRendezvous):
			rejected++
		case err != nil:
			log.Line(zerolog.InfoLevel, "waiting for the controller", b.controller, err.Error()).Err(err).Send()
		case seeds != nil:
			rejected = 0
			b.brokers.Store(seeds)
			once.Do(func() { found <- seeds })
		}
		if !clock.Sleep(ctx, clock.System(), announceInterval) {
			return
		}
	}
}

func (b *Broker) announce(ctx context.Context) (seeds []string, _ error) {
	body, _ := json.Marshal(announcement{b.id, b.peer, isMember(b.dir, b.id)}) // it can't fail for this type
	text, err := callController(ctx, http.MethodPut, b.controller, body)
	if err == nil && json.Unmarshal(text, &seeds) != nil {
		return nil, fmt.Errorf("%s responded with %.200q", b.controller, text)
	}
	return seeds, err
}

// callController returns the body of a dedicated controller's response.
func callController(ctx context.Context, method, address string, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+address+peerlink.ProbePath, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	response, err := (&http.Client{Timeout: announceTimeout, Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" || os.IsTimeout(err) {
		return nil, err
	}
	if err != nil {
		return nil, errNoRendezvous
	}
	defer response.Body.Close()
	return io.ReadAll(io.LimitReader(response.Body, brokersKept*announcementBytes))
}

func isMember(dir string, node int32) bool {
	path := filepath.Join(dir, datadir.IdentityFile)
	text, _ := os.ReadFile(path) // the node reports a file that it can't use
	id, _ := bootstrap.ParseIdentity(text, path, node)
	return id.IsMember()
}
