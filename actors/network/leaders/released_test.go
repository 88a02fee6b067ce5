package leaders

import (
	"encoding/hex"
	"reflect"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

// The bytes are those of release 28375a93. Never change them: see docs/compatibility.md.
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
