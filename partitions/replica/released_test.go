package replica

import (
	"encoding/hex"
	"encoding/json"
	"reflect"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/troupe/troupe/actors/msg"
)

// The bytes in this file are those of release 28375a93, unless a test names another. Never change them: see docs/CONTRIBUTING.md.

func TestReleasedMemberChangeKeepsItsBytes(t *testing.T) {
	const released = `[{"node":1,"raftId":2},{"node":3,"raftId":4,"learner":true}]`
	want := []msg.Placed{{Node: 1, RaftID: 2}, {Node: 3, RaftID: 4, Learner: true}}
	if change, err := newMemberChange(want); err != nil || string(change.GetContext()) != released {
		t.Errorf("keep the fields, and give new ones omitempty\n got %s, %v\nwant %s", change.GetContext(), err, released)
	}
	var got []msg.Placed
	if err := json.Unmarshal([]byte(released), &got); err != nil || !slices.Equal(got, want) {
		t.Errorf("decoded: got %+v, %v, want %+v", got, err, want)
	}
}

// The bytes are those of release 9afeb794.
func TestManifestEntryKeepsItsBytes(t *testing.T) {
	data, _ := hex.DecodeString("0000000000000001000000016d0000000000000002000000000000000300000000000000040000000000000005" +
		"0000000000000006000000000000000700000000000000080000000000000009000000000000000a0100000001" +
		"0000000b000000000000000c00000001000000000000000d000000000000000e000000000000000f")
	want := msg.RemoteLog{Manifest: "m", ManifestSize: 2, Start: 3, End: 4, Bytes: 5, OldestBytes: 6, OldestEnd: 7, OldestTime: 8,
		NewestTime: 9, IDsEnd: 10, Detached: true, Epochs: []msg.EpochStart{{Epoch: 11, Offset: 12}},
		Aborted: []msg.AbortedTransaction{{ProducerID: 13, FirstOffset: 14, LastOffset: 15}}}
	if got := appendRemote(nil, &want); !slices.Equal(got, data[8:]) {
		t.Errorf("keep the format\n got %x\nwant %x", got, data[8:])
	}
	if start, got, err := decodeRemoteEntry(data); err != nil || start != 1 || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded: got %d, %+v, %v, want 1, %+v", start, got, err, want)
	}
}

// A follower receives this state with the log's files.
func TestReleasedSavedStateKeepsItsBytes(t *testing.T) {
	window := [producerWindow]producedBatch{{first: 10, last: 11, base: 12, timestamp: 13}}
	for released, p := range map[string]*producer{
		`020000000000000001000000000000000200000000000000030000000208050000000100000000000000050000000400000001000000000000000600000001000000000000000700080000000000000009010000000a0000000b000000000000000c000000000000000d`: {
			id: 7, epoch: 8, settledAt: 9, n: 1, window: window,
		},
		`030000000000000001000000000000000200000000000000030000000208050000000100000000000000050000000400000001000000000000000600000001000000000000000700080000000000000009010000000e000000000000000f010000000a0000000b000000000000000c000000000000000d`: {
			id: 7, epoch: 8, settledAt: 9, n: 1, window: window, transaction: openTransaction, coordinatorEpoch: 14, firstOffset: 15,
		},
		`030000000000000001000000000000000200000000000000030000000208050000000100000000000000050000000400000001000000000000000600000001000000000000000700080000000000000009020000000e000000000000000000`: {
			id: 7, epoch: 8, settledAt: 9, transaction: endedTransaction, coordinatorEpoch: 14,
		},
	} {
		want := &savedState{index: 1, term: 2, logStart: 3, producers: []*producer{p}}
		want.members = initialMembership([]Voter{{Node: 4, RaftID: 5}})
		want.members.bannedIDs = []uint64{6}
		data, err := want.encode()
		if got := hex.EncodeToString(data); err != nil || got != released {
			t.Errorf("keep the format that the last release reads (error: %v)\n got %s\nwant %s", err, got, released)
			continue
		}
		got, err := decodeState(data)
		if err != nil {
			t.Fatal(err)
		}
		if proto.Equal(got.members.conf, want.members.conf) {
			got.members.conf = want.members.conf
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("decoded: got %+v, want %+v with producer %+v", got, want, p)
		}
	}
}

// The bytes are those of release 9afeb794.
func TestReleasedTieredStateKeepsItsBytes(t *testing.T) {
	const head = "04" + "000000000000000100000000000000020000000000000003" + "000000020805" + "00000001000000000000000500000004" +
		"00000000" + "00000000" + "0000000000000006"
	want := &savedState{index: 1, term: 2, logStart: 3, remoteIndex: 6, remote: msg.RemoteLog{Manifest: "m", End: 7}}
	want.members = initialMembership([]Voter{{Node: 4, RaftID: 5}})
	released := head + hex.EncodeToString(appendRemote(nil, &want.remote)) // TestManifestEntryKeepsItsBytes has that part
	data, err := want.encode()
	if got := hex.EncodeToString(data); err != nil || got != released {
		t.Fatalf("keep the format that the last release reads (error: %v)\n got %s\nwant %s", err, got, released)
	}
	if got, err := decodeState(data); err != nil || got.remoteIndex != want.remoteIndex || !reflect.DeepEqual(got.remote, want.remote) {
		t.Errorf("decoded: got %+v, %v, want %+v", got, err, want)
	}
}
