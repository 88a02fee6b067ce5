package partitions

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/loglimit/logtest"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/partitions/transfer"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// cluster is a few nodes in one process, with real logs and links in memory. The raft id of a node's replica is its
// number.
type cluster struct {
	t      testing.TB
	base   string
	nodes  map[msg.NodeID]*clusterNode
	config *msg.TopicConfig
	rate   int64
	full   msg.NodeID // whose disk is full as soon as its store is open; 0: none
	tick   time.Duration
	// farthest is what HostOptions.Farthest returns.
	farthest time.Duration
	// capacity is that of each disk from its node's start on.
	capacity int64
	// losesPatches is set if all requests for entries are lost.
	losesPatches bool
	// idleAfter and retentionInterval are those of HostOptions.
	idleAfter, retentionInterval time.Duration

	voters []replica.Voter
	log    zerolog.Logger
	// health, objects and uploadMemory are those of HostOptions.
	objects      ObjectStore
	uploadMemory int64
	health       Health

	lastSession uint64

	mu sync.Mutex
	// tamper, if not nil, sees every frame before it is delivered, and returns what is; nil for nothing.
	tamper     func(from, to msg.NodeID, k peerlink.Kind, p []byte) []byte
	pieceBytes int64 // bytes of pieces that were delivered
	// sending, if not nil, gets the pieces of every frame as they are passed to the links.
	sending func(from msg.NodeID, pieces [][]byte)
}

// clusterNode is a node of a cluster.
type clusterNode struct {
	*node
	cluster  *cluster
	id       msg.NodeID
	disk     *fullDisk
	logs     *failingStore
	peers    *Peers
	released atomic.Int64 // bytes of payloads
	sessions sync.Map     // msg.NodeID → *instantSession, while there is a link
	mu       sync.Mutex
	handlers map[peerlink.Kind]func(msg.NodeID, []byte)
}

// fullDisk has no room for files that are received while it is full.
type fullDisk struct {
	wal.Disk
	mu   sync.Mutex
	full bool
	// spare, unless it is 0, is the free space beside the reserve.
	spare atomic.Int64
	// capacity, unless it is 0, is the space for the partition's files beside the reserve.
	capacity atomic.Int64
	// lacksRoomForState, unless it is nil, reports whether a state can't be saved now.
	lacksRoomForState func() bool
}

const diskReserve = 8 << 20

func (d *fullDisk) Space(dir string) (free, total int64, err error) {
	if spare := d.spare.Load(); spare > 0 {
		return diskReserve + spare, 1 << 30, nil
	}
	if free = d.capacity.Load(); free > 0 {
		files, _ := os.ReadDir(filepath.Join(dir, "partitions", clusterPartition.String()))
		for _, f := range files {
			if info, err := f.Info(); err == nil {
				free -= info.Size()
			}
		}
		return diskReserve + free, 1 << 30, nil
	}
	return d.Disk.Space(dir)
}

func (d *fullDisk) WriteAt(f *os.File, p []byte, off int64) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.full && strings.Contains(f.Name(), "incoming") {
		return 0, errors.New("no space left")
	}
	if d.lacksRoomForState != nil && strings.Contains(f.Name(), ".state") && d.lacksRoomForState() {
		return 0, syscall.ENOSPC
	}
	return d.Disk.WriteAt(f, p, off)
}

func (d *fullDisk) set(full bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.full = full
}

// inVirtualTime runs a test in a synctest bubble, with a cluster whose voters are the nodes from 1 to voters. Time passes there only
// while all goroutines wait for it, so neither the processors nor the disk take any, and a busy machine causes no election.
// Goroutines still run in any order.
func inVirtualTime(t *testing.T, voters msg.NodeID, test func(t *testing.T, c *cluster)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(t, buildCluster(t, voters)) })
}

// goroutinePerStep keeps actors in their bubble. The default dispatcher shares its goroutines with all other tests.
type goroutinePerStep struct{}

func (goroutinePerStep) Schedule(step func()) { go step() }
func (goroutinePerStep) Throughput() int      { return actors.Goroutines().Throughput() }

func buildCluster(t *testing.T, voters msg.NodeID) *cluster {
	c := &cluster{
		t:      t,
		base:   scratch.Dir(t),
		nodes:  map[msg.NodeID]*clusterNode{},
		config: replicatest.TopicConfig(),
		tick:   5 * time.Millisecond,
		log:    zerolog.Nop(),
	}
	if os.Getenv("PARTITIONS_LOG") != "" {
		c.log = zerolog.New(logtest.Writer(t))
	}
	c.config.SegmentBytes, c.retentionInterval = 64<<10, 50*time.Millisecond
	for v := msg.NodeID(1); v <= voters; v++ {
		c.voters = append(c.voters, replica.Voter{Node: v, RaftID: uint64(v)})
	}
	t.Cleanup(func() {
		for _, h := range c.nodes {
			h.stop()
		}
	})
	return c
}

var clusterPartition = msg.TopicPartition{Topic: msg.TopicID{9}, Partition: 1}

// up starts a node, in the directory that it had before.
func (c *cluster) up(ids ...msg.NodeID) {
	c.t.Helper()
	for _, id := range ids {
		c.open(id, c.dir(id))
	}
}

func (c *cluster) dir(id msg.NodeID) string { return filepath.Join(c.base, fmt.Sprint(id)) }

func (c *cluster) open(id msg.NodeID, dir string) {
	c.t.Helper()
	h := &clusterNode{cluster: c, id: id, disk: &fullDisk{Disk: wal.RealDisk()}, handlers: map[peerlink.Kind]func(msg.NodeID, []byte){}}
	log := c.log.With().Int32("node", id).Logger()
	store, err := wal.OpenStore(wal.Options{Dir: dir, Log: log, Disk: h.disk, Reserve: diskReserve,
		Fatal: func(err error) { c.t.Error(err) }})
	if err != nil {
		c.t.Fatal(err)
	}
	h.disk.set(id == c.full)
	h.disk.capacity.Store(c.capacity)
	sys := actors.NewSystem(actors.Options{Node: id, Log: log, Dispatcher: goroutinePerStep{}})
	h.node = &node{t: c.t, dir: dir, sys: sys, store: store}
	h.peers = NewPeers(h, func() *Host { return h.host })
	h.logs = &failingStore{DiskStore: OnDisk(store)}
	h.host = NewHostWithStore(HostOptions{System: sys, Node: id, Log: log, Transport: clusterTransport{h.peers, h}, Files: h,
		Objects: c.objects, UploadMemory: c.uploadMemory, Health: c.health,
		Farthest:     func() time.Duration { return c.farthest },
		TickInterval: c.tick, TransferRate: c.rate, IdleAfter: c.idleAfter, RetentionInterval: c.retentionInterval}, h.logs)
	h.host.EnableFortification()
	sys.UseMessenger(reportMessenger{h})
	c.mu.Lock()
	c.nodes[id] = h
	c.mu.Unlock()
	c.connect(h)
	spec := replica.Spec{ID: clusterPartition, Topic: "t", Self: uint64(id), Voters: c.voters, TopicConfig: c.config}
	if err := h.host.Start(spec); err != nil {
		c.t.Fatal(err)
	}
}

// down breaks a node's links and stops it cleanly; kill copies its directory as it is, then stops it, and goes on with the copy.
func (c *cluster) down(id msg.NodeID) {
	c.t.Helper()
	c.isolate(id)
	c.mu.Lock()
	h := c.nodes[id]
	delete(c.nodes, id)
	c.mu.Unlock()
	h.stop()
}

func (c *cluster) kill(id msg.NodeID) {
	c.t.Helper()
	synctest.Wait() // no file changes while it is copied
	dir := c.nodes[id].dir
	if err := os.CopyFS(dir+".killed", os.DirFS(dir)); err != nil {
		c.t.Fatal(err)
	}
	c.down(id)
	if err := errors.Join(os.RemoveAll(dir), os.Rename(dir+".killed", dir)); err != nil {
		c.t.Fatal(err)
	}
}

func (h *clusterNode) Handle(k peerlink.Kind, f func(msg.NodeID, []byte)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.handlers[k] = f
}

func (h *clusterNode) Send(to msg.NodeID, _ peerlink.Lane, k peerlink.Kind, payload ...[]byte) bool {
	h.cluster.mu.Lock()
	other, spoil := h.cluster.nodes[to], h.cluster.tamper
	if h.cluster.sending != nil {
		h.cluster.sending(h.id, payload)
	}
	h.cluster.mu.Unlock()
	if other == nil || h.sessionWith(to) == nil {
		return false
	}
	p := bytes.Join(payload, nil)
	if h.cluster.losesPatches && carries[transfer.EntriesRequest](k, p) {
		return true
	}
	if spoil != nil {
		if p = spoil(h.id, to, k, p); p == nil {
			return true
		}
	}
	if piece, ok := fileMessage(k, p).(transfer.PieceData); ok {
		h.cluster.mu.Lock()
		h.cluster.pieceBytes += int64(len(piece.Data))
		h.cluster.mu.Unlock()
	}
	other.mu.Lock()
	f := other.handlers[k]
	other.mu.Unlock()
	if f != nil {
		f(h.id, p)
	}
	return true
}

// Release destroys a payload, as the next one would.
func (h *clusterNode) Release(payload []byte) {
	clear(payload)
	h.released.Add(int64(len(payload)))
}

// Session is never called: clusterTransport has the sessions.
func (*clusterNode) Session(msg.NodeID) *peerlink.Session { return nil }

func (*clusterNode) RoundTrip(msg.NodeID) time.Duration { return 0 }

// tamperWith sets what is done to frames, and returns what was counted of pieces until then.
func (c *cluster) tamperWith(f func(from, to msg.NodeID, k peerlink.Kind, p []byte) []byte) (moved int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tamper = f
	moved, c.pieceBytes = c.pieceBytes, 0
	return moved
}

func (c *cluster) state(id msg.NodeID) *msg.State {
	p, ok := c.nodes[id].host.Partition(clusterPartition)
	if !ok {
		c.t.Fatalf("node %d does not host the partition", id)
	}
	return p.View().State()
}

func init() { poll.HangAfter = 20 * time.Second }

// eventually waits for something that other goroutines bring about. It looks only when they have done all that they can do
// before time passes.
func (c *cluster) eventually(what string, cond func() bool) {
	c.t.Helper()
	defer func() {
		for id := range c.nodes {
			if c.t.Failed() {
				c.t.Logf("node %d: %+v", id, *c.state(id))
			}
		}
	}()
	poll.Until(c.t, what, func() bool { synctest.Wait(); return cond() })
}

// leader waits until a node leads.
func (c *cluster) leader() (id msg.NodeID) {
	c.t.Helper()
	c.eventually("a leader", func() bool {
		for n := range c.nodes {
			if s := c.state(n); s.Role == msg.Leader && s.Err == nil {
				id = n
				return true
			}
		}
		return false
	})
	return id
}

const batchRecords = 600 // about 10 KiB

var builtBatches sync.Map // n → record.Batch

// nthBatch returns a batch that all tests share, since building it costs more than replicating it.
func nthBatch(n int) record.Batch {
	b, ok := builtBatches.Load(n)
	if !ok {
		b = replicatest.Batch(7, 0, int32(n)*batchRecords, batchRecords, 1)
		builtBatches.Store(n, b)
	}
	return b.(record.Batch)
}

// fill appends n batches of an idempotent producer, the seq-th and those behind it.
func (c *cluster) fill(seq, n int) {
	c.t.Helper()
	for i := range n {
		b := nthBatch(seq + i)
		c.eventually("an append", func() bool {
			p, _ := c.nodes[c.leader()].host.Partition(clusterPartition)
			a := appendTo(p, slices.Clone(b))
			return a.Err == nil
		})
	}
}

// awaitCaughtUp waits until a node has everything that the leader has, and returns the leader.
func (c *cluster) awaitCaughtUp(id msg.NodeID) (l msg.NodeID) {
	c.t.Helper()
	l = c.leader()
	c.eventually(fmt.Sprintf("node %d to have what %d has", id, l), func() bool {
		a, b := c.state(id), c.state(l)
		return a.Err == nil && a.LogStart == b.LogStart && a.HighWatermark == b.HighWatermark && a.LogEnd == b.LogEnd &&
			a.Leader == b.Leader
	})
	return l
}

// awaitSame waits until a node has caught up, and compares what it and the leader read.
func (c *cluster) awaitSame(id msg.NodeID) {
	c.t.Helper()
	l := c.awaitCaughtUp(id)
	if a, b := c.records(id), c.records(l); !slices.Equal(a, b) {
		c.t.Fatalf("node %d reads %d records, the leader %d", id, len(a), len(b))
	}
	a, _ := c.nodes[id].host.Partition(clusterPartition)
	b, _ := c.nodes[l].host.Partition(clusterPartition)
	c.eventually("the same producers", func() bool {
		x, _ := a.View().Producers() // none while the log is being replaced
		y, _ := b.View().Producers()
		return len(x) > 0 && slices.Equal(x, y)
	})
}

func (c *cluster) records(id msg.NodeID) (out []string) {
	c.t.Helper()
	s := c.state(id)
	for at := s.LogStart; at < s.HighWatermark; {
		r, err := c.readAt(id, at)
		if err != nil {
			c.t.Fatalf("reading node %d at %d: %v", id, at, err)
		}
		for _, chunk := range r.Chunks {
			for len(chunk) > 0 {
				b, rest, err := record.Next(chunk)
				if err != nil {
					c.t.Fatal(err)
				}
				out = append(out, string(b))
				at, chunk = b.LastOffset()+1, rest
			}
		}
		r.Release()
	}
	return out
}

// readAt reads from a node's replica. Its lease may not have begun, or have ended with its term, so each attempt takes the latest
// view.
func (c *cluster) readAt(id msg.NodeID, at int64) (r msg.ReadResult, err error) {
	c.t.Helper()
	p, _ := c.nodes[id].host.Partition(clusterPartition)
	c.eventually("a lease", func() bool {
		r, err = p.View().Read(msg.ReadRequest{Offset: at, MaxBytes: 1 << 20, AtLeastOne: true})
		return !errors.Is(err, kerr.NotLeaderForPartition)
	})
	return r, err
}

// assign tells every node which members the group is to have.
func (c *cluster) assign(ids ...msg.NodeID) {
	c.t.Helper()
	a := &msg.Assign{}
	for _, id := range ids {
		a.Members = append(a.Members, msg.Placed{Node: id, RaftID: uint64(id)})
	}
	for _, h := range c.nodes {
		p, _ := h.host.Partition(clusterPartition)
		if err := p.Post(a); err != nil {
			c.t.Fatal(err)
		}
	}
}

// follower returns a node that does not lead, once it has caught up. A majority commits without it, so it may have had nothing.
func (c *cluster) follower() msg.NodeID {
	c.t.Helper()
	l := c.leader()
	for id := msg.NodeID(1); ; id++ {
		if id != l && c.nodes[id] != nil {
			c.awaitCaughtUp(id)
			return id
		}
	}
}

// path is a file of a node's log, named by its first entry.
func (c *cluster) path(id msg.NodeID, first uint64) string {
	return filepath.Join(c.dir(id), "partitions", clusterPartition.String(), fmt.Sprintf("%020d", first))
}

// deleteRecords makes the leader forget the beginning of its log.
func (c *cluster) deleteRecords(below int64) {
	c.t.Helper()
	var l msg.NodeID
	c.eventually("the log start to move", func() bool { // another leader may come meanwhile
		l = c.leader()
		p, _ := c.nodes[l].host.Partition(clusterPartition)
		done := make(chan error, 1)
		if err := p.Post(&msg.DeleteRecords{Offset: below, Done: func(_ int64, err error) { done <- err }}); err != nil {
			c.t.Fatal(err)
		}
		err := <-done
		if err != nil && !kerr.IsRetriable(err) {
			c.t.Fatal(err)
		}
		return err == nil
	})
	c.awaitFirstFileDropped(l)
}

func (c *cluster) awaitFirstFileDropped(id msg.NodeID) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("node %d to drop files", id), func() bool {
		_, err := os.Stat(c.path(id, 1))
		return os.IsNotExist(err)
	})
}
