package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
)

func TestABatchThatIsOnlyValidatedIsNeverAppended(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1)[0]
	_, addr := env.startServer()
	c, valid := dial(t, addr), newBatch("a")
	for want, batch := range map[int16][]byte{0: valid, kerr.InvalidRecord.Code: valid[:len(valid)-1]} {
		req := newProduceRequest(12, "topic", 0, -1, []byte{})
		req.UnknownTags.Set(model.ValidateTag, batch)
		resp := roundTrip[*kmsg.ProduceResponse](c, req)
		if _, tagged := findTag(&resp.UnknownTags, model.ValidateTag); !tagged || onlyProduced(t, resp).ErrorCode != want {
			t.Errorf("got %+v, want the tag and error code %d", resp, want)
		}
	}
	if got := p.receivedAppends(); got != 0 {
		t.Errorf("got %d appends, want none", got)
	}
}
