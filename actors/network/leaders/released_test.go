package leaders

import (
	"encoding/hex"
	"reflect"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// The bytes are those of release 28375a93. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedAnnouncementsKeepTheirBytes(t *testing.T) {
	const released = `0101000000000000000000000000000002000000030000000400000005000200000004000000060700000000000000000000000000000000000000ffffffff000000080000`
	want := []Announcement{
		{msg.TopicPartition{Topic: msg.TopicID{1, 15: 2}, Partition: 3}, msg.Leadership{Leader: 4, Epoch: 5, InSync: []msg.NodeID{4, 6}}},
		{msg.TopicPartition{Topic: msg.TopicID{7}}, msg.Leadership{Leader: msg.NoNode, Epoch: 8}},
	}
	data := Encode(want)[0]
	if got := hex.EncodeToString(data); got != released {
		t.Fatalf("keep the format that the last release reads\n got %s\nwant %s", got, released)
	}
	if got, err := Decode(data); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded: got %+v, %v, want %+v", got, err, want)
	}
}

// The bytes are those of release 28375a93. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedAnnouncementOnTheBusKeepsItsBytes(t *testing.T) {
	const released = "000000010107000000000000000000000000000000000000020000000100000003000100000001"
	id, want := msg.TopicPartition{Topic: msg.TopicID{7}, Partition: 2}, msg.Leadership{Leader: 1, Epoch: 3, InSync: []msg.NodeID{1}}
	c := clock.NewVirtual(time.Unix(0, 0))
	sender, receiver := NewAnnouncer(1, c, zerolog.Nop()), NewAnnouncer(2, c, zerolog.Nop())
	var data []byte
	sender.publish = func(_ string, published []byte) error {
		data = published
		return nil
	}
	sender.LeadershipChanged(id, leaderState(want.Epoch, want.InSync...))
	c.Advance(batchDelay)
	if got := hex.EncodeToString(data); got != released {
		t.Fatalf("keep the format that the last release reads\n got %s\nwant %s", got, released)
	}
	receiver.ReceiveFromBus(Subject, data)
	if got, _ := receiver.Table.Get(id); !reflect.DeepEqual(got, want) {
		t.Errorf("decoded: got %+v, want %+v", got, want)
	}
}

// The bytes are those of release 9957b8f6. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedHeaderKeepsItsBytes(t *testing.T) {
	for flags, prefix := range map[byte]string{beginsSnapshot: "0201", endsSnapshot: "0202", wantsSnapshot: "0204"} {
		want, released := header{version{7, 9}, flags}, prefix+"0000000000000007000000000000000901"
		data := want.prepend([]byte{formatVersion})
		if got, _ := cutHeader(data); got != want || hex.EncodeToString(data) != released {
			t.Errorf("got %x, decoded as %+v, want %s and %+v", data, got, released, want)
		}
	}
}
