package consume

import (
	"bytes"
	"encoding/json"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// remoteAnswer is one message of another node's answer to a fetch.
type remoteAnswer struct {
	token     int64
	run       msg.Run
	continues bool
	status    *model.FetchStatus // set in the last message
	err       error              // there is no such leader, or its answer is malformed
}

// Bytes implements msg.Message.
func (a *remoteAnswer) Bytes() int { return len(a.run.Bytes) }

// parseRemoteAnswer parses a message and copies its payload.
func parseRemoteAnswer(m *wire.Message) *remoteAnswer {
	a := &remoteAnswer{}
	if bytes.HasPrefix(m.Header, wire.NoResponders[:len(wire.NoResponders)-4]) {
		a.err = msg.Errorf(kerr.NotLeaderForPartition, "no node leads the partition now")
		return a
	}
	unreadable := msg.Errorf(kerr.CorruptMessage, "the answer of another node to a fetch can't be read")
	status := false
	for f, ok := range wire.Fields(m.Header) {
		if !ok {
			a.err = unreadable
			return a
		}
		n, err := strconv.ParseInt(string(f.Value), 10, 64)
		switch string(f.Name) {
		case protocol.StatusHeader:
			status = true
			continue
		case protocol.OffsetHeader:
			a.run.Offset = n
		case protocol.NextHeader:
			a.run.Next = n
		case protocol.CountHeader:
			a.run.Count = int(n)
		case protocol.LeaderEpochHeader:
			a.run.Epoch = int32(n)
		case protocol.ContinuesHeader:
			a.continues = true
		default:
			continue
		}
		if err != nil {
			a.err = unreadable
		}
	}
	if !status {
		a.run.Bytes = bytes.Clone(m.Payload)
		return a
	}
	a.status = &model.FetchStatus{}
	if err := json.Unmarshal(m.Payload, a.status); err != nil {
		a.err = unreadable
	}
	return a
}

func (a *remoteAnswer) offset() int64 {
	if a.status == nil {
		return 0
	}
	return a.status.Offset
}

// end is the offset up to which there is something to read, as far as the leader lets this session read.
func (a *remoteAnswer) end() int64 {
	if a.status == nil {
		return 0
	}
	return a.status.End
}

func (a *remoteAnswer) failure() error {
	switch {
	case a.err != nil:
		return a.err
	case a.status != nil && a.status.Error != nil:
		return a.status.Error
	}
	return nil
}
