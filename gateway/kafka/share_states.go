package kafka

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// Cluster links read and write the whole states of share groups in a tagged field, msg.ShareStateTag.

// maxShareStateBytes bounds the encoded states in one response. Each must fit into a request, too (maxPlainBytes).
const maxShareStateBytes = 7 << 20

func shareStateTag(tags *kmsg.Tags) (value []byte, found bool) {
	tags.Each(func(tag uint32, v []byte) {
		if tag == msg.ShareStateTag {
			value, found = v, true
		}
	})
	return value, found
}

func wantsShareStates(g kmsg.DescribeShareGroupOffsetsRequestGroup) bool {
	_, found := shareStateTag(&g.UnknownTags)
	return found
}

// shareDetails encodes the details of a partition. It has the state if the response has room, which it reduces.
func shareDetails(p *msg.DescribedShare, room *int) []byte {
	details := msg.ShareDetails{Partitions: p.Partitions}
	if len(p.State.Ranges)*4/3 < *room {
		details.State, _ = json.Marshal(p.State) // numbers and bytes always encode
		*room -= len(details.State)
	}
	encoded, _ := json.Marshal(details)
	return encoded
}

// readShareState returns the state that comes with a start offset, or nil.
func readShareState(c *conn.Call, p *kmsg.AlterShareGroupOffsetsRequestTopicPartition) (*msg.ShareState, error) {
	value, found := shareStateTag(&p.UnknownTags)
	if !found {
		return nil, nil
	}
	if !c.Client().IsLink() {
		return nil, msg.Errorf(kerr.InvalidRequest, "only a cluster link can set the state of a share group: send only the start offset")
	}
	var state msg.ShareState
	err := json.Unmarshal(value, &state)
	if err == nil {
		_, err = queue.New(queue.Settings{}, queue.State{Start: state.Start, Finished: state.Finished, Ranges: state.Ranges}, state.Start)
	}
	if err != nil || state.Start != p.StartOffset {
		return nil, msg.Errorf(kerr.InvalidRequest, "the state of the share group is corrupt, or from a later release")
	}
	return &state, nil
}
