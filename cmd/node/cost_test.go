//go:build !race

// With the race detector, the same code allocates more.

package node

import (
	"encoding/binary"
	"io"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// cost is what requests cost the node, as counts. The client is in the same process, but allocates nothing.
type cost [len(costNames)]float64

const (
	allocations = iota
	allocatedBytes
	logWrites
	logBytes
	otherWrites
	syncs
	fileSyncs
	reads
)

var costNames = [...]string{
	allocations: "allocations", allocatedBytes: "allocated bytes", logWrites: "writes to the log", logBytes: "bytes written to the log",
	otherWrites: "writes to other files", syncs: "syncs and writes of the commit log", fileSyncs: "synced files",
	reads: "reads from files",
}

// costLimits holds the maximum cost of one request, about 25 % above what was measured. After a change that is worth its
// cost, measure again with -v, and adjust the limits.
var costLimits = []struct {
	name           string
	records        int // in each request, of 100 bytes
	produce, fetch cost
}{
	{"batches of 100 records", 100,
		cost{allocations: 25, allocatedBytes: 2086, logWrites: 1.25, logBytes: 13800, otherWrites: 0.25, syncs: 1.25, fileSyncs: 0.25,
			reads: 0.25},
		cost{allocations: 12.5, allocatedBytes: 1400, logWrites: 0.25, logBytes: 25, otherWrites: 0.25, syncs: 0.25, fileSyncs: 0.25,
			reads: 1.25}},
	{"single records", 1,
		cost{allocations: 25, allocatedBytes: 2086, logWrites: 1.25, logBytes: 265, otherWrites: 0.25, syncs: 1.25, fileSyncs: 0.25,
			reads: 0.25},
		cost{allocations: 12.5, allocatedBytes: 1400, logWrites: 0.25, logBytes: 25, otherWrites: 0.25, syncs: 0.25, fileSyncs: 0.25,
			reads: 1.25}},
}

// What happens once a second, or only on a busy machine, makes some rounds more expensive. So the lowest cost counts.
const (
	costRounds       = 6 // the first one fills pools and buffers
	requestsPerRound = 100
)

// timePerRequest is about what a request takes on an idle machine.
const timePerRequest = time.Millisecond

// pacedClock follows real time unless a test takes it over. A node's periodic work allocates too, so with a real clock a request would
// seem to cost more the longer it takes.
type pacedClock struct {
	*clock.Virtual
	advancing sync.Mutex
}

func newPacedClock(t *testing.T) *pacedClock {
	c, ticker, stopped := &pacedClock{Virtual: clock.NewVirtual(time.Now())}, time.NewTicker(time.Millisecond), make(chan struct{})
	t.Cleanup(func() { close(stopped) })
	go func() {
		for {
			select {
			case <-stopped:
				return
			case <-ticker.C:
				c.advancing.Lock()
				c.Advance(time.Since(c.Now()))
				c.advancing.Unlock()
			}
		}
	}()
	return c
}

func TestCostOfRequestsIsLimited(t *testing.T) {
	for _, c := range costLimits {
		t.Run(c.name, func(t *testing.T) {
			// A collection would empty the pools, and filling them again allocates.
			defer debug.SetGCPercent(debug.SetGCPercent(-1))
			m := newCostMeter()
			o, paced := options(t, t.TempDir()), newPacedClock(t)
			o.Clock = paced
			node := m.start(t, o)
			topic := createTopic(t, node, "orders", 1)
			m.connect(t, node)
			paced.advancing.Lock()
			defer paced.advancing.Unlock()
			m.afterRequest = func() { paced.Advance(timePerRequest) }

			var produced kmsg.ProduceResponse
			produceCost := m.measure(t, newProduceRequest(topic, c.records), &produced)
			last := produced.Topics[0].Partitions[0]
			if want := int64((costRounds*requestsPerRound - 1) * c.records); last.ErrorCode != 0 || last.BaseOffset != want {
				t.Fatalf("the last batch got offset %d and error %d, want offset %d", last.BaseOffset, last.ErrorCode, want)
			}
			var fetched kmsg.FetchResponse
			fetchCost := m.measure(t, newFetchRequest(topic, last.BaseOffset), &fetched)
			got := fetched.Topics[0].Partitions[0]
			if size := len(got.RecordBatches); got.ErrorCode != 0 || size < 100*c.records || size > 200*c.records+record.HeaderSize {
				t.Fatalf("fetched %d bytes and error %d, want the last batch", size, got.ErrorCode)
			}
			checkCost(t, "Produce", produceCost, c.produce, c.records)
			checkCost(t, "Fetch", fetchCost, c.fetch, c.records)
			if t.Failed() {
				t.Logf("to see what allocates, run: go test ./cmd/node -run '^%s$' -memprofile mem.out -memprofilerate 1 && "+
					"go tool pprof -sample_index=alloc_objects -top mem.out", strings.ReplaceAll(t.Name(), "/", "$/^"))
			}
		})
	}
}

func TestRequestToManyPartitionsSyncsNoFile(t *testing.T) {
	const partitions = 50
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	m := newCostMeter()
	node := m.start(t, options(t, t.TempDir()))
	req := newProduceRequest(createTopic(t, node, "orders", partitions), 1).(*kmsg.ProduceRequest)
	for p := req.Topics[0].Partitions[0]; p.Partition < partitions-1; {
		p.Partition++
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
	}
	m.connect(t, node)
	var produced kmsg.ProduceResponse
	got := m.measure(t, req, &produced)
	for _, p := range produced.Topics[0].Partitions {
		if p.ErrorCode != 0 {
			t.Fatalf("partition %d: got error %d, want none", p.Partition, p.ErrorCode)
		}
	}
	// How many appends share a write of the commit log depends on the machine. A checkpoint syncs each file once in a round at most.
	checkCost(t, "Produce", got, cost{allocations: 8 * partitions, allocatedBytes: 1200 * partitions, logWrites: 1.25 * partitions,
		logBytes: 265 * partitions, otherWrites: 2, syncs: 1.25 * partitions, fileSyncs: 2, reads: 0.25}, partitions)
}

// checkCost compares the cost of one request with its limits.
func checkCost(t *testing.T, request string, got, limit cost, records int) {
	t.Helper()
	for i, name := range costNames {
		t.Logf("%s: %.2f %s", request, got[i], name)
		if got[i] > limit[i] {
			t.Errorf("%s costs %.2f %s per request (%.2f per record), %.2f more than the limit of %.2f", request, got[i], name,
				got[i]/float64(records), got[i]-limit[i], limit[i])
		}
	}
}

// newProduceRequest returns a request that can be repeated, as its producer is not idempotent.
func newProduceRequest(topic kadm.TopicID, records int) kmsg.Request {
	batch := make([]record.Record, records)
	for i := range batch {
		batch[i].Value = make([]byte, 100)
	}
	p := kmsg.NewProduceRequestTopicPartition()
	p.Records = record.Build(batch, time.Now())
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = 13, -1, 10_000
	req.Topics = []kmsg.ProduceRequestTopic{{TopicID: topic, Partitions: []kmsg.ProduceRequestTopicPartition{p}}}
	return req
}

// costMeter measures what requests cost some nodes together.
type costMeter struct {
	nodes  []*Node
	disk   *countingDisk
	memory runtime.MemStats
	conn   net.Conn
	reply  []byte // the last reply, without the length before it

	afterRequest func()
}

func newCostMeter() *costMeter {
	return &costMeter{disk: &countingDisk{Disk: wal.RealDisk()}, reply: make([]byte, 64<<10), afterRequest: func() {}}
}

// start starts a node whose costs count.
func (m *costMeter) start(t *testing.T, o Options) *Node {
	t.Helper()
	o.Disk = m.disk
	n := start(t, o)
	m.nodes = append(m.nodes, n)
	return n
}

func (m *costMeter) connect(t *testing.T, to *Node) {
	t.Helper()
	conn, err := net.Dial("tcp", to.KafkaAddr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	m.conn = conn
}

// measure repeats a request, each time after the reply to the previous one, and decodes the last reply. It returns the
// cost of one request: of each kind of cost, the lowest of all rounds.
func (m *costMeter) measure(t *testing.T, req kmsg.Request, resp kmsg.Response) (lowest cost) {
	t.Helper()
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID("cost")).AppendRequest(nil, req, 1)
	size := 0
	for round := range costRounds {
		before := m.total()
		for range requestsPerRound {
			var err error
			if size, err = m.exchange(frame); err != nil {
				t.Fatal(err)
			}
			m.afterRequest()
		}
		for i, after := range m.total() {
			if spent := (after - before[i]) / requestsPerRound; round == 0 || spent < lowest[i] {
				lowest[i] = spent
			}
		}
	}
	resp.SetVersion(req.GetVersion())
	if err := resp.ReadFrom(m.reply[5:size]); err != nil { // after the correlation id and no tagged fields
		t.Fatal(err)
	}
	return lowest
}

// exchange sends a frame, reads the reply into m.reply, and returns its size. It allocates nothing.
func (m *costMeter) exchange(frame []byte) (size int, err error) {
	err = m.conn.SetDeadline(time.Now().Add(2 * time.Minute))
	if err != nil {
		return 0, err
	}
	if _, err := m.conn.Write(frame); err != nil {
		return 0, err
	}
	if _, err := io.ReadFull(m.conn, m.reply[:4]); err != nil {
		return 0, err
	}
	size = int(binary.BigEndian.Uint32(m.reply))
	return io.ReadFull(m.conn, m.reply[:size])
}

// total returns the cost of everything since the start.
func (m *costMeter) total() cost {
	runtime.ReadMemStats(&m.memory)
	var s wal.Stats
	for _, n := range m.nodes {
		s.Add(n.store.Stats())
	}
	return cost{
		allocations: float64(m.memory.Mallocs), allocatedBytes: float64(m.memory.TotalAlloc),
		logWrites: float64(s.Writes), logBytes: float64(s.AppendedBytes), otherWrites: float64(m.disk.writes.Load()),
		syncs: float64(s.SyncCalls), fileSyncs: float64(s.SyncCalls - s.CommitWrites), reads: float64(m.disk.reads.Load()),
	}
}

// countingDisk counts reads and writes, except for the writes to logs, which wal.Stats counts.
type countingDisk struct {
	wal.Disk
	reads, writes atomic.Int64
}

func (d *countingDisk) ReadAt(f *os.File, p []byte, off int64) (int, error) {
	d.reads.Add(1)
	return d.Disk.ReadAt(f, p, off)
}

func (d *countingDisk) WriteAt(f *os.File, p []byte, off int64) (int, error) {
	d.writes.Add(1)
	return d.Disk.WriteAt(f, p, off)
}
