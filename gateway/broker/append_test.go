package broker

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/actors/remote"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/broker/model"
)

// deadLinks reach no node.
type deadLinks struct{}

func (deadLinks) Handle(peerlink.Kind, func(msg.NodeID, []byte)) {}

func (deadLinks) Send(msg.NodeID, peerlink.Lane, peerlink.Kind, ...[]byte) bool { return false }

func TestErrorsOfAppendNameTheirPartition(t *testing.T) {
	for _, c := range []struct {
		topic msg.TopicID
		want  string
	}{
		{msg.TopicID{2}, "node 2, which leads the partition, can't be reached"},
		{msg.TopicID{9}, "there is no such partition"},
	} {
		b, _ := newAdministeredBroker(metadatatest.New(t).Nodes(2).Topic("t", msg.TopicID{2}, 1, 2))
		b.o.Calls = remote.NewCalls(deadLinks{}, b.o.Clock)
		got, q := &model.Error{}, msg.AppendRecords{Partition: msg.TopicPartition{Topic: c.topic}}
		b.Append("t", q, time.Second, func(a msg.AppendedRecords, err error) {
			got = model.ErrorOf(append(a.Records, msg.AppendedRecord{Err: err})[0].Err)
		})
		b.o.Clock.(*clock.Virtual).Advance(time.Minute)
		if want := "publishing to partition 0 of t: " + c.want; got == nil || !strings.HasPrefix(got.Message, want) {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}
