package transfer

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/wal"
)

// The bytes in this file are those of release 28375a93. Never change them: see docs/CONTRIBUTING.md.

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

func TestReleasedFileFramesKeepTheirBytes(t *testing.T) {
	for kind, released := range map[fileFrameKind]string{
		pieceRequest:     `73e0f40e01010000000000000000000000000000020000012c00000000000000030000000000000004000000000000000600000005`,
		pieceData:        `9c32ceea02010000000000000000000000000000020000012c000000000000000300000000000000040000000000000006000000057069656365`,
		pieceUnavailable: `f901fefb03010000000000000000000000000000020000012c00000000000000030000000000000004000000000000000600000005`,
		fetchAbandoned:   `a448291704010000000000000000000000000000020000012c00000000000000030000000000000004000000000000000600000005`,
		repairRequest:    `63ce971505010000000000000000000000000000020000012c00000000000000030000000000000004000000000000000600000005`,
		pieceRefused:     `2ea923e206010000000000000000000000000000020000012c00000000000000030000000000000004000000000000000600000005`,
		leaveRequest:     `e92f9de007010000000000000000000000000000020000012c00000000000000030000000000000004000000000000000600000005`,
		leaveGranted:     `943a8c3a08010000000000000000000000000000020000012c00000000000000030000000000000004000000000000000600000005`,
		voteGivenUp:      `53bc323809010000000000000000000000000000020000012c00000000000000030000000000000004000000000000000600000005`,
		entriesRequest:   `1edb86cf0a010000000000000000000000000000020000012c00000000000000030000000000000004000000000000000600000005`,
		entriesData:      `c1b2cd0b0b010000000000000000000000000000020000012c000000000000000300000000000000040000000000000006000000057069656365`,
		reliefRequest:    `8414ef210c010000000000000000000000000000020000012c00000000000000030000000000000004000000000000000600000005`,
		reliefGranted:    `439251230d010000000000000000000000000000020000012c00000000000000030000000000000004000000000000000600000005`,
	} {
		want := &fileFrame{kind: kind, id: releasedID, index: 3, file: 4, offset: 6, count: 5, bytes: []byte{}}
		if kind == pieceData || kind == entriesData {
			want.bytes = []byte("piece")
		}
		data := append(want.encode(), want.bytes...)
		if !hasReleasedBytes(t, kind, data, released) {
			continue
		}
		if got, err := decodeFileFrame(data); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("decoded: got %+v, %v, want %+v", got, err, want)
		}
	}
}

// lastFrame is a link that keeps what was sent last.
type lastFrame struct {
	lane    peerlink.Lane
	payload []byte
}

func (l *lastFrame) Send(_ msg.NodeID, lane peerlink.Lane, _ peerlink.Kind, payload ...[]byte) bool {
	l.lane, l.payload = lane, bytes.Join(payload, nil)
	return true
}

// The fields and lanes are those of release 9afeb794.
func TestReleasedMessagesKeepTheirFields(t *testing.T) {
	data := []byte("piece")
	for _, tt := range []struct {
		message Message
		want    fileFrame
	}{
		{PieceRequest{Snapshot: 3, File: 4, Offset: 6, Count: 5}, fileFrame{kind: 1, index: 3, file: 4, offset: 6, count: 5}},
		{PieceData{Snapshot: 3, File: 4, Offset: 6, Data: data}, fileFrame{kind: 2, index: 3, file: 4, offset: 6, count: 5, bytes: data}},
		{PieceUnavailable{Snapshot: 3}, fileFrame{kind: 3, index: 3}},
		{FetchAbandoned{Snapshot: 3, Member: 4}, fileFrame{kind: 4, index: 3, file: 4}},
		{RepairRequest{Number: 3, Member: 4, Term: 6}, fileFrame{kind: 5, index: 3, file: 4, offset: 6}},
		{PieceRefused{Snapshot: 3, File: 4}, fileFrame{kind: 6, index: 3, file: 4}},
		{LeaveRequest{Member: 4}, fileFrame{kind: 7, file: 4}},
		{LeaveGranted{Member: 4}, fileFrame{kind: 8, file: 4}},
		{VoteGivenUp{UpTo: 4}, fileFrame{kind: 9, file: 4}},
		{EntriesRequest{wal.EntryRange{First: 3, Last: 7, Anchor: 9, Term: 6}},
			fileFrame{kind: 10, index: 3, file: 9, offset: 6, count: 5}},
		{EntriesData{First: 3, Anchor: 9, Term: 6, Data: data}, fileFrame{kind: 11, index: 3, file: 9, offset: 6, count: 5, bytes: data}},
		{ReliefRequest{Member: 4}, fileFrame{kind: 12, file: 4}},
		{ReliefGranted{Member: 4, Term: 6}, fileFrame{kind: 13, file: 4, offset: 6}},
	} {
		var link lastFrame
		(&Node{o: Options{Links: &link}}).Send(2, releasedID, tt.message)
		tt.want.id = releasedID
		hasReleasedBytes(t, tt.want.kind, link.payload, hex.EncodeToString(append(tt.want.encode(), tt.want.bytes...)))
		if got, want := link.lane == peerlink.Bulk, tt.want.bytes != nil; got != want {
			t.Errorf("%T is sent in the bulk lane: got %v, want %v", tt.message, got, want)
		}
		want := &Received{From: 1, ID: releasedID, Message: tt.message}
		if got, err := Decode(1, link.payload); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("decoded: got %+v, %v, want %+v", got, err, want)
		}
	}
}
