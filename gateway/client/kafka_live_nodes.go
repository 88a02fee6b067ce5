package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// silenceInterval is how long an address may leave all requests without a byte before it is pinged.
	silenceInterval = 2 * time.Second
	// pingTimeout is how long it then has to respond. The cluster takes about as long as both to move a node's leaderships.
	pingTimeout = 3 * time.Second
	// unusedAddressAge is when an address that is down, and that nobody dials any more, is no longer pinged.
	unusedAddressAge = time.Hour
)

var errNodeDown = errors.New("the node does not respond")

// liveNodes is a client's one view of which addresses are alive. All its franz-go clients connect through it.
//
// A frozen or unplugged node neither responds nor refuses. franz-go waits ten seconds or more for each request to it, in each of its
// clients, and goes on using it as a bootstrap address. So liveNodes makes such a node look like one that was killed: it closes the
// connections, and refuses new ones.
//
// An address is down if it has sent nothing although a request was waiting, does not respond to a ping either, and another node does
// respond. It is up again as soon as it responds. The cluster's list of nodes would come too late if the frozen one was the controller,
// and lacks the other names that a URL may have for a node.
type liveNodes struct {
	direct  config // its dialer bypasses the view
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu sync.Mutex
	// admin knows the other nodes. Nothing is watched while it is nil.
	admin     *kgo.Client
	addresses map[string]*nodeAddress
}

// nodeAddress is the state of one address. Its fields are guarded by the lock of liveNodes.
type nodeAddress struct {
	name string
	// up ends when the address is found to be down, and is replaced when it no longer is.
	up      context.Context
	setDown context.CancelFunc
	// waiting counts the dials and reads under way. heard is whether any has received a byte in this silenceInterval.
	waiting int
	heard   bool
	watched bool
	dialed  time.Time
	// pingTime is how long a ping took when the address last came up. It is added to pingTimeout, so that slow is not taken for dead again.
	pingTime time.Duration
}

func newLiveNodes(direct config) *liveNodes {
	v := &liveNodes{direct: direct, addresses: map[string]*nodeAddress{}}
	v.ctx, v.cancel = context.WithCancel(context.Background())
	return v
}

func (v *liveNodes) start(admin *kgo.Client) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.admin = admin
}

// scale adapts silenceInterval or pingTimeout, so that both add up to the client's silenceLimit.
func (v *liveNodes) scale(d time.Duration) time.Duration {
	if v.direct.silenceLimit == 0 {
		return d
	}
	return time.Duration(float64(d) * float64(v.direct.silenceLimit) / float64(silenceInterval+pingTimeout))
}

// OnClientClosed implements kgo.HookClientClosed, for ConnectKafka. Other clients may have a copy of the hooks.
func (v *liveNodes) OnClientClosed(cl *kgo.Client) {
	v.mu.Lock()
	isAdmin := v.admin == cl
	v.mu.Unlock()
	if isAdmin {
		v.close()
	}
}

func (v *liveNodes) isStarted() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.admin != nil
}

func (v *liveNodes) close() {
	v.mu.Lock()
	v.admin = nil
	v.mu.Unlock()
	v.cancel()
	v.running.Wait()
}

// withoutDown returns the addresses that are not down, or all of them if there is none.
func (v *liveNodes) withoutDown(addresses []string) []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	live := slices.DeleteFunc(slices.Clone(addresses), func(name string) bool {
		return v.addresses[name] != nil && v.addresses[name].up.Err() != nil
	})
	if len(live) == 0 {
		return addresses
	}
	return live
}

// dial is a Dialer. Its error for an address that is down makes franz-go turn to another node.
func (v *liveNodes) dial(ctx context.Context, network, address string) (net.Conn, error) {
	a, up := v.noteDial(address)
	refusal := &net.OpError{Op: "dial", Net: network, Err: errNodeDown}
	if up.Err() != nil {
		return nil, refusal
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(up, cancel)()
	v.beginWait(a)
	conn, err := v.direct.dial(ctx, network, address)
	v.endWait(a, false) // the kernel accepts connections for a frozen process
	if err != nil && up.Err() != nil {
		return nil, refusal
	} else if err != nil {
		return nil, err
	}
	return &liveNodeConn{Conn: conn, view: v, address: a, up: up, unwatch: context.AfterFunc(up, func() { _ = conn.Close() })}, nil
}

func (v *liveNodes) noteDial(address string) (_ *nodeAddress, up context.Context) {
	v.mu.Lock()
	defer v.mu.Unlock()
	a := v.addresses[address]
	if a == nil {
		a = &nodeAddress{name: address}
		a.up, a.setDown = context.WithCancel(context.Background())
		v.addresses[address] = a
	}
	a.dialed = time.Now()
	return a, a.up
}

func (v *liveNodes) beginWait(a *nodeAddress) {
	v.mu.Lock()
	defer v.mu.Unlock()
	a.waiting++
	if !a.watched && v.admin != nil {
		admin := v.admin
		a.watched, a.heard = true, false
		v.running.Go(func() { v.watch(admin, a) })
	}
}

func (v *liveNodes) endWait(a *nodeAddress, heard bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	a.waiting--
	a.heard = a.heard || heard
}

// watch judges an address at intervals, while requests wait for it.
func (v *liveNodes) watch(admin *kgo.Client, a *nodeAddress) {
	for watched := true; watched && sleepRealTime(v.ctx, v.scale(silenceInterval)); {
		if v.hangs(a) && v.anyResponds(admin) && v.setDownIfSilent(a) {
			v.direct.log.Warn("a node does not respond; the client turns to the others", "address", a.name)
			v.awaitReturn(admin, a)
		}
		v.mu.Lock()
		watched = a.waiting > 0
		a.watched, a.heard = watched, false
		v.mu.Unlock()
	}
}

// state returns a copy of an address.
func (v *liveNodes) state(a *nodeAddress) nodeAddress {
	v.mu.Lock()
	defer v.mu.Unlock()
	return *a
}

// hangs reports whether an address keeps its clients waiting.
func (v *liveNodes) hangs(a *nodeAddress) bool {
	before := v.state(a)
	if before.heard {
		return false
	}
	timeout := v.scale(pingTimeout) + before.pingTime
	result := v.ping(a, timeout)
	if result == pingRefused { // the node may be stopping, or its machine be gone while the old connections are still open
		return sleepRealTime(v.ctx, timeout) && v.state(a).waiting > 0
	}
	return result == pingTimedOut
}

func (v *liveNodes) setDownIfSilent(a *nodeAddress) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !a.heard {
		a.setDown()
	}
	return !a.heard
}

// awaitReturn keeps an address down while a new connection would hang, and there is another node to turn to.
func (v *liveNodes) awaitReturn(admin *kgo.Client, a *nodeAddress) {
	result := v.ping(a, handshakeTimeout)
	for result == pingTimedOut && time.Since(v.state(a).dialed) < unusedAddressAge && v.anyResponds(admin) {
		result = v.ping(a, handshakeTimeout)
	}
	began := time.Now()
	if result == pingResponded { // the last one has also waited for the node to come back
		v.ping(a, handshakeTimeout)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	a.pingTime = time.Since(began)
	a.up, a.setDown = context.WithCancel(context.Background())
}

// anyResponds tells the failure of a node from that of the client's own network. On a congested link no node responds in a third of the
// time for a ping, which takes three round trips. The other requests continue, because franz-go would close their shared connections.
func (v *liveNodes) anyResponds(admin *kgo.Client) bool {
	nodes := admin.DiscoveredBrokers()
	responded := make(chan bool, len(nodes))
	for _, node := range nodes {
		v.running.Go(func() {
			ctx, cancel := context.WithTimeout(v.ctx, handshakeTimeout)
			defer cancel()
			responded <- len(requestAddresses(ctx, node)) > 0
		})
	}
	late := time.After(v.scale(pingTimeout) / 3)
	for range nodes {
		select {
		case ok := <-responded:
			if ok {
				return true
			}
		case <-late:
			return false
		}
	}
	return false
}

type pingResult int8

const (
	// pingResponded includes errors such as those of a node at its limit of connections.
	pingResponded pingResult = iota
	pingRefused
	pingTimedOut
)

// ping sends a request on a new connection, which waits behind no other.
func (v *liveNodes) ping(a *nodeAddress, timeout time.Duration) pingResult {
	ctx, cancel := context.WithTimeout(v.ctx, timeout)
	defer cancel()
	dial := v.direct.dial
	if v.direct.tls != nil {
		dial = v.direct.dialTLS
	}
	began := time.Now()
	err := v.direct.requestVersions(ctx, a.name, dial)
	failure, isNetwork := errors.AsType[*net.OpError](err)
	switch {
	case err != nil && time.Since(began) >= min(timeout, handshakeTimeout):
		return pingTimedOut
	case isNetwork && failure.Op == "dial":
		return pingRefused
	}
	return pingResponded
}

// liveNodeConn tells liveNodes when it waits for a response, and is closed when its address is down.
type liveNodeConn struct {
	net.Conn
	view    *liveNodes
	address *nodeAddress
	up      context.Context
	unwatch func() bool
	// idle is set while reads have no deadline. franz-go reads so where it expects no response, as with acks=0.
	idle atomic.Bool
	// heard is set once it has received a byte.
	heard atomic.Bool
}

// asFailedDial turns a close before the first response into a dial error, since only that makes franz-go look up a coordinator again. A TCP
// proxy closes like this for a dead node. So does a node at its connection limit, so the node's other connections must stay open.
func (c *liveNodeConn) asFailedDial(err error) error {
	if c.heard.Load() || !closedByPeer(err) || !c.view.isStarted() { // Connect explains such an error
		return err
	}
	return &net.OpError{Op: "dial", Net: "tcp", Addr: c.RemoteAddr(), Err: io.EOF}
}

func (c *liveNodeConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	return n, c.asFailedDial(err)
}

func (c *liveNodeConn) SetReadDeadline(at time.Time) error {
	c.idle.Store(at.IsZero())
	return c.Conn.SetReadDeadline(at)
}

func (c *liveNodeConn) Read(p []byte) (int, error) {
	if c.idle.Load() {
		return c.Conn.Read(p)
	}
	c.view.beginWait(c.address)
	n, err := c.Conn.Read(p)
	c.view.endWait(c.address, n > 0)
	if n > 0 {
		c.heard.Store(true)
	}
	if err != nil && c.up.Err() != nil { // franz-go retries after this error, which not every Dialer's connections return
		err = fmt.Errorf("%w: %w", errNodeDown, net.ErrClosed)
	}
	return n, c.asFailedDial(err)
}

func (c *liveNodeConn) Close() error {
	c.unwatch()
	return c.Conn.Close()
}
