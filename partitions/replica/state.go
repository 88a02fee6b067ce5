package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/troupe/troupe/actors/msg"
)

// savedState is what a partition's log no longer holds, or would give only slowly, as of a committed entry. It is saved
// beside the log, which adds a checksum:
//
//	 0  1  version 2, or 3 if any producer has had a transaction, or 4 if there are objects
//	 1  8  index of the last applied entry
//	 9  8  term of that entry
//	17  8  log start offset
//	25  4  length of the raft configuration
//	29     raft configuration, raftpb.ConfState
//	    4  number of members, in their order (since version 2), each:
//	         0  8  raft id
//	         8  4  node
//	    4  number of raft ids that an unsafe recovery has banned (since version 2), each 8
//	    4  number of producers, the longest idle first, each:
//	         0  8  producer id
//	         8  2  producer epoch
//	        10  8  when its last batch or marker was applied here, milliseconds
//	            1  its transaction: 0 none, 1 open, 2 ended (this and the next two since version 3)
//	            4  leader epoch of the coordinator that wrote its last marker, 0 if there is none
//	            8  first offset of its open transaction; open ones come first, in this order
//	            1  batches in the window, at most 5, and in version 2 at least 1; the oldest first, each:
//	                 0  4  first sequence
//	                 4  4  last sequence
//	                 8  8  base offset
//	                16  8  max timestamp, milliseconds
//	    8  index of the entry with the manifest, and that (remote_format.go; only in version 4)
//
// All integers are big-endian. Releases without transactions read only version 2, so a state without any stays readable
// for them while a cluster is upgraded.
type savedState struct {
	index       uint64
	term        uint64
	logStart    int64
	members     membership // without places if it was read from version 1
	producers   []*producer
	remote      msg.RemoteLog
	remoteIndex uint64
}

const (
	stateVersion         = 4 // the latest
	localStateVersion    = 3 // without objects
	plainStateVersion    = 2 // without transactions
	savedPlaceSize       = 12
	savedProducerSize    = 19 // in version 2
	savedTransactionSize = 13
	savedBatchSize       = 24
)

var errNewerState = errors.New("was written by a newer version; start the version that wrote it")

func (s *savedState) encode() ([]byte, error) {
	members, err := proto.Marshal(s.members.conf)
	if err != nil {
		return nil, fmt.Errorf("saving the partition's state: encoding its raft configuration: %w", err)
	}
	p := make([]byte, 0, 41+8*len(s.members.bannedIDs)+len(members)+len(s.members.places)*savedPlaceSize+
		len(s.producers)*(savedProducerSize+savedTransactionSize+producerWindow*savedBatchSize))
	version := byte(plainStateVersion)
	if s.remote.Exists() {
		version = stateVersion
	} else if slices.ContainsFunc(s.producers, (*producer).transactional) {
		version = localStateVersion
	}
	p = append(p, version)
	p = binary.BigEndian.AppendUint64(p, s.index)
	p = binary.BigEndian.AppendUint64(p, s.term)
	p = binary.BigEndian.AppendUint64(p, uint64(s.logStart))
	p = binary.BigEndian.AppendUint32(p, uint32(len(members)))
	p = append(p, members...)
	p = binary.BigEndian.AppendUint32(p, uint32(len(s.members.places)))
	for _, at := range s.members.places {
		p = binary.BigEndian.AppendUint64(p, at.RaftID)
		p = binary.BigEndian.AppendUint32(p, uint32(at.Node))
	}
	p = binary.BigEndian.AppendUint32(p, uint32(len(s.members.bannedIDs)))
	for _, id := range s.members.bannedIDs {
		p = binary.BigEndian.AppendUint64(p, id)
	}
	p = binary.BigEndian.AppendUint32(p, uint32(len(s.producers)))
	for _, q := range s.producers {
		p = q.encode(p, version)
	}
	if version > localStateVersion {
		p = appendRemote(binary.BigEndian.AppendUint64(p, s.remoteIndex), &s.remote)
	}
	return p, nil
}

// transactional reports whether a producer is known to have had a transaction.
func (q *producer) transactional() bool { return q.transaction != noTransaction }

func (q *producer) encode(p []byte, version byte) []byte {
	p = binary.BigEndian.AppendUint64(p, uint64(q.id))
	p = binary.BigEndian.AppendUint16(p, uint16(q.epoch))
	p = binary.BigEndian.AppendUint64(p, uint64(q.settledAt))
	if version > plainStateVersion {
		p = append(p, byte(q.transaction))
		p = binary.BigEndian.AppendUint32(p, uint32(q.coordinatorEpoch))
		p = binary.BigEndian.AppendUint64(p, uint64(q.firstOffset))
	}
	p = append(p, q.n)
	for _, w := range q.window[:q.n] {
		p = binary.BigEndian.AppendUint32(p, uint32(w.first))
		p = binary.BigEndian.AppendUint32(p, uint32(w.last))
		p = binary.BigEndian.AppendUint64(p, uint64(w.base))
		p = binary.BigEndian.AppendUint64(p, uint64(w.timestamp))
	}
	return p
}

// decodeState reads what encode returned. It fails on anything else, and allocates in proportion to p.
func decodeState(p []byte) (*savedState, error) {
	d := decoder{p}
	version := d.u8()
	if version > stateVersion {
		return nil, fmt.Errorf("reading the partition's saved state: version %d %w", version, errNewerState)
	} else if version < 1 {
		return nil, fmt.Errorf("reading the partition's saved state: %d is not a version", version)
	}
	s := &savedState{index: d.u64(), term: d.u64(), logStart: int64(d.u64()), members: membership{conf: &raftpb.ConfState{}}}
	if err := decodeConfState(d.take(int(d.u32())), s.members.conf); err != nil {
		return nil, fmt.Errorf("reading the partition's saved state: its raft configuration: %w", err)
	}
	if version > 1 {
		if err := d.places(&s.members); err != nil {
			return nil, fmt.Errorf("reading the partition's saved state: %w", err)
		}
	}
	count := int(d.u32())
	if count > len(d.rest)/savedProducerSize {
		return nil, fmt.Errorf("reading the partition's saved state: %d bytes can't hold %d producers", len(d.rest), count)
	}
	seen := make(map[int64]bool, count)
	for i := range count {
		q := d.producer(version)
		if q == nil || q.id < 0 || seen[q.id] {
			return nil, errors.New("reading the partition's saved state: a producer is cut off, without an id, or there twice")
		}
		if q.transaction == openTransaction && i > 0 && !s.producers[i-1].openedBefore(q) {
			return nil, errors.New("reading the partition's saved state: the open transactions are not in order")
		}
		seen[q.id] = true
		s.producers = append(s.producers, q)
	}
	if version > localStateVersion {
		s.remoteIndex, s.remote = d.u64(), d.remote()
	}
	if s.logStart < 0 || d.rest == nil || len(d.rest) > 0 {
		return nil, errors.New("reading the partition's saved state: it is too short, too long, or its log start is negative")
	}
	return s, nil
}

// decodeConfState accepts only varint fields, which is all that raft writes. For packed lists, the decoder would copy all
// members so far again for each one.
func decodeConfState(p []byte, conf *raftpb.ConfState) error {
	for rest := p; len(rest) > 0; {
		number, kind, size := protowire.ConsumeField(rest)
		if size < 0 {
			return protowire.ParseError(size)
		}
		if kind != protowire.VarintType {
			return fmt.Errorf("invalid field %d: got wire type %d, want a varint", number, kind)
		}
		rest = rest[size:]
	}
	return proto.Unmarshal(p, conf)
}

// decoder takes integers from the front of rest. When there are too few bytes, rest becomes nil, and all further
// integers are zero.
type decoder struct{ rest []byte }

func (d *decoder) take(n int) []byte {
	if n > len(d.rest) {
		d.rest = nil
		return nil
	}
	p := d.rest[:n]
	d.rest = d.rest[n:]
	return p
}

func (d *decoder) u8() uint8 {
	if p := d.take(1); p != nil {
		return p[0]
	}
	return 0
}

func (d *decoder) u16() uint16 {
	if p := d.take(2); p != nil {
		return binary.BigEndian.Uint16(p)
	}
	return 0
}

func (d *decoder) u32() uint32 {
	if p := d.take(4); p != nil {
		return binary.BigEndian.Uint32(p)
	}
	return 0
}

func (d *decoder) u64() uint64 {
	if p := d.take(8); p != nil {
		return binary.BigEndian.Uint64(p)
	}
	return 0
}

// places reads the nodes of a configuration's members, each of which has to be there once, and the banned raft ids.
func (d *decoder) places(m *membership) error {
	count := int(d.u32())
	if count > len(d.rest)/savedPlaceSize {
		return fmt.Errorf("%d bytes can't hold %d members", len(d.rest), count)
	}
	places := make([]msg.Placed, count)
	for i := range places {
		places[i] = msg.Placed{RaftID: d.u64(), Node: msg.NodeID(d.u32())}
	}
	m.arrange(places)
	if len(m.places) != count {
		return errors.New("its places are not those of its members")
	}
	count = int(d.u32())
	if count > len(d.rest)/8 {
		return fmt.Errorf("%d bytes can't hold %d banned members", len(d.rest), count)
	}
	for range count {
		m.bannedIDs = append(m.bannedIDs, d.u64())
	}
	return nil
}

// openedBefore reports whether a producer has an open transaction that began before another one's.
func (q *producer) openedBefore(other *producer) bool {
	return q.transaction == openTransaction && q.firstOffset < other.firstOffset
}

// producer reads one producer, or returns nil if it is invalid.
func (d *decoder) producer(version byte) *producer {
	q := &producer{id: int64(d.u64()), epoch: int16(d.u16()), settledAt: int64(d.u64())}
	if version > plainStateVersion {
		q.transaction, q.coordinatorEpoch, q.firstOffset = transactionState(d.u8()), int32(d.u32()), int64(d.u64())
	}
	q.n = d.u8()
	if q.transaction > endedTransaction || q.firstOffset < 0 || q.n > producerWindow || q.n == 0 && !q.transactional() {
		return nil
	}
	for i := range q.window[:q.n] {
		q.window[i] = producedBatch{first: int32(d.u32()), last: int32(d.u32()), base: int64(d.u64()), timestamp: int64(d.u64())}
	}
	if d.rest == nil {
		return nil
	}
	return q
}

// restore puts saved producers into an empty table.
func (t *producers) restore(saved []*producer) {
	for _, p := range saved {
		t.put(p)
		t.link(p)
	}
	t.census.add(len(t.settled))
}
