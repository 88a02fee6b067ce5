package partitions

import (
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/wal"
)

// files are a node's file transfers, in both directions. It is safe for concurrent use.
type files struct {
	host  *Host
	links FileLinks
	limit *rate.Limiter // for what is requested and what is served, together
	serve actors.Ref

	mu     sync.Mutex
	offers map[offerKey]*heldOffer
	// fetching are the transfers to this node, including those that wait for their turn.
	fetching map[msg.TopicPartition]*FileTransfer
	slots    slots
}

// offerKey identifies an offer: a partition, and the index of the last entry in it.
type offerKey struct {
	id    msg.TopicPartition
	index uint64
}

// heldOffer is an offer that a replica on this node holds for other members, as their leader.
type heldOffer struct {
	*wal.Offer
	made     time.Time
	progress map[msg.NodeID]offerProgress
}

// offerProgress is a node's progress with an offer.
type offerProgress struct {
	seen time.Time // when it last requested something
	here int64     // bytes it has: those before the ones that it requests
}

// newFiles prepares the node's file transfers, and spawns the actor that serves pieces.
func newFiles(h *Host) *files {
	f := &files{host: h, links: h.o.Files, offers: map[offerKey]*heldOffer{}, fetching: map[msg.TopicPartition]*FileTransfer{}}
	f.limit = rate.NewLimiter(rate.Inf, pieceBytes)
	f.setRate(h.o.TransferRate)
	ref, err := h.o.System.Spawn(actors.Spec{Name: "files", New: func() actors.Actor { return &server{files: f} }})
	if err != nil {
		h.o.Log.Error().Err(err).Msg("no files can be sent to other nodes")
	}
	f.serve = ref
	return f
}

// ReceiveFiles passes another node's message about files to the actor that it concerns. If that actor is not there, or
// too busy, the message is dropped, and the other node repeats it. The payload belongs to the host from now on.
func (h *Host) ReceiveFiles(from msg.NodeID, payload []byte) {
	f := h.files
	if f == nil {
		return
	}
	frame, err := decodeFileFrame(payload)
	if err != nil {
		h.o.Log.Warn().Err(err).Int32("from", from).Msg("a frame about files was rejected")
		return
	}
	m := &fileMessage{fileFrame: frame, from: from}
	switch frame.kind {
	case pieceRequest, pieceRefused:
		_ = f.serve.Post(m)
	case pieceData, pieceUnavailable:
		_ = h.o.System.Lookup(fetchName(frame.id)).Post(m)
	default:
		if p, ok := h.partitions.Load(frame.id); ok {
			_ = p.(*hosted).Post(m)
		}
	}
}

// send sends a frame without a piece in it, which is small.
func (f *files) send(to msg.NodeID, frame fileFrame) bool {
	return f.links.Send(to, peerlink.Urgent, peerlink.Files, frame.encode())
}

// setRate limits the bytes that are transferred in a second; 0 means no limit.
func (f *files) setRate(bytes int64) {
	if bytes == 0 {
		f.limit.SetLimit(rate.Inf)
		return
	}
	f.limit.SetBurst(max(int(bytes), pieceBytes))
	f.limit.SetLimit(rate.Limit(bytes))
}

// SetTransferRate changes HostOptions.TransferRate. Without a host, or HostOptions.Files, it does nothing.
func (h *Host) SetTransferRate(bytes int64) {
	if h != nil && h.files != nil {
		h.files.setRate(bytes)
	}
}

// delay reserves n bytes of the limit, and returns how long to wait before they may be transferred.
func (f *files) delay(now time.Time, n int) (wait time.Duration) {
	for ; n > 0; n -= pieceBytes { // the limiter rejects more than its burst
		wait = f.limit.ReserveN(now, min(n, pieceBytes)).DelayFrom(now)
	}
	return wait
}

// fileMessage is a frame from another node, as a message to an actor here.
type fileMessage struct {
	*fileFrame
	from msg.NodeID
}

// Bytes returns the size of the piece in the frame.
func (s *fileMessage) Bytes() int { return len(s.bytes) }

// server is the actor that reads pieces of offered files, one after the other.
type server struct{ *files }

var _ actors.Actor = (*server)(nil)

func (s *server) Started(*actors.Context) error { return nil }
func (s *server) Idle(*actors.Context)          {}
func (s *server) Stopped(*actors.Context)       {}

// Receive serves a request, once the node's limit allows it.
func (s *server) Receive(c *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case *fileMessage:
		if wait := s.delay(c.Now(), int(m.count)); wait > 0 {
			c.After(wait, delayedRequest{m})
			return
		}
		s.answer(c, m)
	case delayedRequest:
		s.answer(c, m.fileMessage)
	}
}

// delayedRequest is a request that has waited for the limit.
type delayedRequest struct{ *fileMessage }

func (delayedRequest) Bytes() int { return 0 }

func (s *server) answer(c *actors.Context, m *fileMessage) {
	o := s.useOffer(m, c.Now())
	if o == nil {
		s.send(m.from, fileFrame{kind: pieceUnavailable, id: m.id, index: m.index})
		return
	}
	if m.kind == pieceRefused {
		// Verify notifies the partition of damage that it finds, as readers do.
		err := o.Verify(m.file)
		c.Log().Warn().Err(err).Int32("to", m.from).Uint64("file", m.file).Msg("a file that was sent to another node was rejected there")
		return
	}
	if m.count == 0 {
		return
	}
	piece := fileFrame{kind: pieceData, id: m.id, index: m.index, file: m.file, offset: m.offset, count: m.count,
		bytes: make([]byte, m.count)}
	if err := o.ReadAt(piece.bytes, m.file, int64(m.offset)); err != nil {
		c.Log().Warn().Err(err).Int32("to", m.from).Msg("a piece of a file could not be read for another node")
		_ = o.Verify(m.file) // notifies the partition if the file is damaged
		s.send(m.from, fileFrame{kind: pieceUnavailable, id: m.id, index: m.index})
		return
	}
	// A piece that does not fit into the link's queue is dropped, and requested again.
	if s.links.Send(m.from, peerlink.Bulk, peerlink.Files, piece.encode(), piece.bytes) {
		s.host.counters.filesOut.Add(uint64(len(piece.bytes)))
	}
}

// useOffer returns the offer that a request is about, and notes that it is in use.
func (f *files) useOffer(m *fileMessage, now time.Time) *wal.Offer {
	f.mu.Lock()
	defer f.mu.Unlock()
	held := f.offers[offerKey{m.id, m.index}]
	if held == nil {
		return nil
	}
	t := held.progress[m.from]
	held.progress[m.from] = offerProgress{now, max(t.here, held.bytesBefore(m.file)+int64(m.offset))}
	return held.Offer
}

// bytesBefore returns how many bytes are fetched before a file.
func (h *heldOffer) bytesBefore(file uint64) (n int64) {
	for _, f := range h.Files {
		if file != wal.StateFile && f.First >= file {
			break
		}
		n += f.Bytes
	}
	return n
}
