package access

import (
	"encoding/base64"
	"strings"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// stagingOf returns the topic to which a topic's delayed messages are appended, or "".
func (acc *account) stagingOf(topic string) string {
	return configs.DelaySource(acc.image.Overrides(msg.TopicResource, topic))
}

// isDelayed reports whether a message has a due time.
func isDelayed(header []byte) bool {
	for f := range wire.Fields(header) {
		switch string(f.Name) {
		case protocol.DeliverAt, protocol.DelayMillis, due.AtHeader, due.DelayHeader:
			return true
		case protocol.EncodedHeader:
			encoded, _, _ := strings.Cut(string(f.Value), " ")
			name, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(encoded, protocol.EncodedNothing)) // if invalid, it is rejected
			if due.IsHeader(string(name)) {
				return true
			}
		}
	}
	return false
}
