package consume

import (
	"encoding/json"
	"testing"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

func TestGroupWithoutMembersSeeksByTimeAtThisNode(t *testing.T) {
	w := newTestNode(t)
	w.partition.put("a")
	w.partition.put("b")
	m := w.next(w.send(protocol.GroupSubject("g", protocol.VerbSeek), `{"positions":[{"topic":"t","partition":0,"time":1}]}`))
	var a model.OffsetsAnswer
	if err := json.Unmarshal(m.Data, &a); err != nil || len(a.Offsets) != 1 || a.Offsets[0].Error != nil || a.Offsets[0].Offset != 1 {
		t.Errorf("got %s, want offset 1", m.Data)
	}
}
