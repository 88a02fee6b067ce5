package intake

import (
	"testing"

	"github.com/troupe/troupe/gateway/nats/protocol"
)

func TestSeekLastsOnlyWhileTheMemberKeepsItsPartition(t *testing.T) {
	own := []protocol.Partitions{{Topic: "t", Partitions: []int32{0}}}
	for name, c := range map[string]struct {
		status protocol.Status
		want   bool
	}{
		"kept":                    {protocol.Status{Delivery: 7, Messages: 2, Assignment: own}, true},
		"revoked":                 {protocol.Status{Delivery: 5, Revoking: own}, false},
		"lost and assigned again": {protocol.Status{Delivery: 5, Assignment: own, Lost: own}, false},
		"another session":         {protocol.Status{Delivery: 9000, Assignment: own}, false},
	} {
		m := &Member{status: protocol.Status{Delivery: 5}, sought: map[place]bool{{"t", 0}: true}}
		if m.forgetLost(&c.status); m.KeptSinceSeek("t", 0) != c.want {
			t.Errorf("%s: got %v, want %v", name, !c.want, c.want)
		}
	}
}
