package kafka

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/wal/record"
)

// fakeFile holds some of a partition's batches, with other bytes between them.
type fakeFile struct {
	*os.File
	at map[int64]int64 // by base offset
}

func (f *fakeFile) find(b record.Batch) (at int64, ok bool) {
	if f == nil {
		return 0, false
	}
	at, ok = f.at[b.BaseOffset()]
	return at, ok
}

// writeToFile writes the batches stored so far to a file, from which they are then served.
func (p *fakePartition) writeToFile(t *testing.T) *fakeFile {
	file, err := os.Create(filepath.Join(t.TempDir(), "segment"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	f := &fakeFile{file, map[int64]int64{}}
	var all []byte
	for _, b := range p.storedBatches() {
		all = append(all, "a frame's header"...)
		f.at[b.BaseOffset()] = int64(len(all))
		all = append(all, b...)
	}
	if _, err := file.Write(all); err != nil {
		t.Fatal(err)
	}
	p.update(func(p *fakePartition) { p.file = f })
	return f
}

// newLargeFetchRequest returns a request for up to 48 MiB of a partition.
func newLargeFetchRequest(offset int64) *kmsg.FetchRequest {
	req := newFetchRequest(13, "topic", offset, 0)
	req.SessionEpoch = -1
	req.MaxBytes, req.Topics[0].Partitions[0].PartitionMaxBytes = 48<<20, 48<<20
	return req
}

// Records arrive complete and in order, whether from a file or from memory, and however they are split into portions.
func TestReplyCombinesRecordsFromFileAndMemory(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1)[0]
	for i, n := range []int{3 << 20, 10, 1 << 20, 1<<20 - 68, 70_000} {
		p.append(strings.Repeat(string(rune('a'+i)), n))
	}
	p.writeToFile(t)
	p.append("in memory")
	p.append(strings.Repeat("m", 2<<20))
	_, addr := env.startServer()
	c := dial(t, addr)
	offsets := []int64{0, 3, 6, 1}
	for _, offset := range offsets {
		c.send(newLargeFetchRequest(offset))
	}
	for _, offset := range offsets {
		var want []byte
		for _, b := range p.storedBatches()[offset:] {
			want = append(want, b...)
		}
		_, body := c.receive()
		got := onlyFetched(t, decodeReply[*kmsg.FetchResponse](t, newLargeFetchRequest(offset), body))
		if !bytes.Equal(got.RecordBatches, want) {
			t.Errorf("from %d: %d bytes, want %d, or others", offset, len(got.RecordBatches), len(want))
		}
	}
}

// Transfers use explicit offsets, not the file's position, so that connections can share the file.
func TestConnectionsShareAFile(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1)[0]
	for i := range 8 {
		p.append(strings.Repeat(string(rune('a'+i)), 1<<20))
	}
	f := p.writeToFile(t)
	// While a fetch reads, it holds its max bytes of the budget. Others get smaller responses if that leaves too little.
	s, addr := env.startServer(func(o *Options) { o.Limits.FetchBytes = 1 << 30 })
	var clients []*client
	for i := range 4 {
		c := dial(t, addr)
		c.send(newLargeFetchRequest(int64(i)))
		clients = append(clients, c)
	}
	for i, c := range clients {
		_, body := c.receive()
		got := onlyFetched(t, decodeReply[*kmsg.FetchResponse](t, newLargeFetchRequest(int64(i)), body))
		if want := bytes.Join(toBytes(p.storedBatches()[i:]), nil); !bytes.Equal(got.RecordBatches, want) {
			t.Errorf("client %d got %d bytes, want %d, or others", i, len(got.RecordBatches), len(want))
		}
	}
	if at, _ := f.Seek(0, 1); at != f.at[7]+int64(len(p.storedBatches()[7])) {
		t.Errorf("the file's own position has moved to %d", at)
	}
	poll.Until(t, "the budget", func() bool { return s.fetchBudget.InUse() == 0 })
}

func toBytes(batches []record.Batch) (out [][]byte) {
	for _, b := range batches {
		out = append(out, b)
	}
	return out
}

// A reply can't be completed if its file is shorter than announced. The length has been sent already.
func TestTruncatedFileClosesTheConnection(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1)[0]
	p.append(strings.Repeat("x", 1<<20))
	f := p.writeToFile(t)
	if err := f.Truncate(1 << 19); err != nil {
		t.Fatal(err)
	}
	s, addr := env.startServer(func(o *Options) { o.Log = zerolog.Nop() })
	c := dial(t, addr)
	c.send(newLargeFetchRequest(0))
	n, _ := c.Read(make([]byte, 2<<20))
	for n < 1<<20 {
		more, err := c.Read(make([]byte, 2<<20))
		if n += more; err != nil {
			break
		}
	}
	if n >= 1<<20 {
		t.Errorf("got %d bytes, although the file has only half of them", n)
	}
	poll.Until(t, "the connection to be closed", func() bool { return len(s.connections.Connections()) == 0 && s.fetchBudget.InUse() == 0 })
}
