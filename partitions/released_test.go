package partitions

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/partitions/leadership"
	"github.com/troupe/troupe/wal"
)

// The bytes in this file are those of release 28375a93, unless a test names another. Never change them: see docs/CONTRIBUTING.md.

var releasedID = msg.TopicPartition{Topic: msg.TopicID{1, 15: 2}, Partition: 300}

// hasReleasedBytes fails the test unless data is what the release has sent.
func hasReleasedBytes(t *testing.T, what any, data []byte, released string) bool {
	t.Helper()
	got := hex.EncodeToString(data)
	if got != released {
		t.Errorf("%v: keep the format that the last release reads\n got %s\nwant %s", what, got, released)
	}
	return got == released
}

func TestReleasedRaftTypesKeepTheirNumbers(t *testing.T) {
	// The numbers are raft's own, so an upgrade of raft can change them.
	released := map[raftpb.MessageType]byte{
		raftpb.MsgApp: 3, raftpb.MsgAppResp: 4, raftpb.MsgVote: 5, raftpb.MsgVoteResp: 6, raftpb.MsgSnap: 7, raftpb.MsgHeartbeat: 8,
		raftpb.MsgHeartbeatResp: 9, raftpb.MsgTransferLeader: 13, raftpb.MsgTimeoutNow: 14, raftpb.MsgReadIndex: 15,
		raftpb.MsgReadIndexResp: 16, raftpb.MsgPreVote: 17, raftpb.MsgPreVoteResp: 18, raftpb.MsgForgetLeader: 23,
	}
	for kind := range raftpb.MessageType(256) {
		want, known := released[kind]
		if isRemote(kind) != known {
			t.Errorf("%v is sent to other nodes: got %v, want %v. Add a new type here, and send it only at a feature level at which all "+
				"nodes know it", kind, !known, known)
		}
		if got := appendMessage(nil, releasedID, &raftpb.Message{Type: &kind})[0]; known && got != want {
			t.Errorf("number of %v: got %d, want %d", kind, got, want)
		}
	}
}

func TestReleasedUrgentRaftMessageKeepsItsBytes(t *testing.T) {
	want := &raftpb.Message{
		Type: raftpb.MsgAppResp.Enum(), To: new(uint64(1)), From: new(uint64(2)), Term: new(uint64(300)), LogTerm: new(uint64(4)),
		Index: new(uint64(5)), Commit: new(uint64(6)), Vote: new(uint64(7)), RejectHint: new(uint64(8)), Reject: new(true),
		Context: []byte("c"),
	}
	data := appendMessage(nil, releasedID, want)
	if !hasReleasedBytes(t, want.GetType(), data, "040301000000000000000000000000000002ac020102ac0204050607080163") {
		return
	}
	var got []*received
	err := decodeUrgent(data, func(r *received) { got = append(got, r) })
	if err != nil || len(got) != 1 || got[0].id != releasedID || !proto.Equal(&got[0].message, want) {
		t.Errorf("decoded: got %+v, %v, want %v of %v", got, err, want, releasedID)
	}
}

func TestReleasedBulkRaftMessagesKeepTheirBytes(t *testing.T) {
	frame := append(wal.NewFrame(7), "records"...)
	frame.Seal(wal.KindRecords, 3, 4, 5, 6)
	for _, tt := range []struct {
		want     *raftpb.Message
		released string
	}{
		{&raftpb.Message{Type: raftpb.MsgApp.Enum(), To: new(uint64(1)), From: new(uint64(2)), Entries: []*raftpb.Entry{
			{Type: raftpb.EntryNormal.Enum(), Term: new(uint64(3)), Index: new(uint64(7)), Data: frame},
			{Type: raftpb.EntryNormal.Enum(), Term: new(uint64(4)), Index: new(uint64(8))},
			{Type: raftpb.EntryConfChangeV2.Enum(), Term: new(uint64(4)), Index: new(uint64(9)), Data: []byte("members")},
		}}, `00000030cb6f68a2030801000000000000000000000000000002ac020102000000000000030003072f00040800020409076d656d62657273544601025d5473b000000000000000030000000000000004000000050000000700000000000000067265636f726473`},
		{&raftpb.Message{Type: raftpb.MsgSnap.Enum(), To: new(uint64(1)), From: new(uint64(2)), Snapshot: &raftpb.Snapshot{
			Data: []byte("manifest"),
			Metadata: &raftpb.SnapshotMetadata{Index: new(uint64(100)), Term: new(uint64(3)), ConfState: &raftpb.ConfState{
				Voters: []uint64{1, 300}, Learners: []uint64{4}, VotersOutgoing: []uint64{1, 2}, LearnersNext: []uint64{5},
				AutoLeave: new(true),
			}},
		}}, `00000033180b13d5070401000000000000000000000000000002ac02010200000000000064030201ac020104020102010501086d616e6966657374`},
	} {
		data := bytes.Join(bulkPieces(releasedID, tt.want), nil)
		if !hasReleasedBytes(t, tt.want.GetType(), data, tt.released) {
			continue
		}
		if got, err := decodeBulk(data); err != nil || got.id != releasedID || !proto.Equal(&got.message, tt.want) {
			t.Errorf("decoded: got %+v, %v, want %v of %v", got, err, tt.want, releasedID)
		}
	}
}

// A manifest in the second format has a test in wal.
func TestReleasedSnapshotDescriptionKeepsItsBytes(t *testing.T) {
	want := &snapshotData{request: 2, manifest: wal.Manifest{
		First: 3, PrevTerm: 4, Base: 5, Last: 6, Term: 7, StateBytes: 80, StateSum: 9,
		Files: []wal.ManifestFile{{First: 3, Bytes: 1000, Last: 6, Next: 11, Created: time.UnixMilli(12)}},
	}}
	data := want.encode()
	if !hasReleasedBytes(t, "snapshot", data, `010000000000000002446190f84d414e3100000000000000030000000000000004000000000000000500000000000000060000000000000007000000000000005000000009000000000000000300000000000003e80000000000000006000000000000000b000000000000000c`) {
		return
	}
	if got, err := decodeSnapshot(data); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded: got %+v, %v, want %+v", got, err, want)
	}
}

// The bytes are those of release 9afeb794.
func TestReleasedNoticesKeepTheirBytes(t *testing.T) {
	q := &noticeQueue{session: peerlink.NewSession("a", "b", 7), waiting: []leadership.Notice{
		{Partition: releasedID, To: 1, From: 2, Term: 3, CommitTerm: 4, Shared: 5, Commit: 6},
		{Partition: releasedID, To: 1, From: 2, Term: 3, Release: true, Number: 7},
	}}
	new(sweeper).encodeWaiting(q)
	hasReleasedBytes(t, "notices", q.sent[0].payload, "f91d559992988a73"+"0000000000000001"+
		"080001000000000000000000000000000002ac020102030405060000"+"170001000000000000000000000000000002ac020102030007000000")
}
