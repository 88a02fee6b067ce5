package node

import (
	"encoding/hex"
	"reflect"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// The bytes are those of release 28375a93. Never change them: see docs/compatibility.md.
func TestReleasedAnnouncementOnTheBusKeepsItsBytes(t *testing.T) {
	const released = "000000010107000000000000000000000000000000000000020000000100000003000100000001"
	id, want := msg.TopicPartition{Topic: msg.TopicID{7}, Partition: 2}, msg.Leadership{Leader: 1, Epoch: 3, InSync: []msg.NodeID{1}}
	c := clock.NewVirtual(time.Unix(0, 0))
	sender, receiver := newAnnouncer(1, c, zerolog.Nop()), newAnnouncer(2, c, zerolog.Nop())
	var data []byte
	sender.publish = func(_ string, published []byte) error {
		data = published
		return nil
	}
	sender.leadershipChanged(id, leaderState(want.Epoch, want.InSync...))
	c.Advance(batchDelay)
	if got := hex.EncodeToString(data); got != released {
		t.Fatalf("keep the format that the last release reads\n got %s\nwant %s", got, released)
	}
	receiver.receiveFromBus(leadersSubject, data)
	if got, _ := receiver.table.Get(id); !reflect.DeepEqual(got, want) {
		t.Errorf("decoded: got %+v, want %+v", got, want)
	}
}
