package groupclient

import (
	"testing"

	"github.com/troupe/troupe/gateway/broker/model"
)

func TestSeekLastsOnlyWhileTheMemberKeepsItsPartition(t *testing.T) {
	own := []model.Partitions{{Topic: "t", Partitions: []int32{0}}}
	for name, c := range map[string]struct {
		status model.Status
		want   bool
	}{
		"kept":                    {model.Status{Delivery: 7, Messages: 2, Assignment: own}, true},
		"revoked":                 {model.Status{Delivery: 5, Revoking: own}, false},
		"lost and assigned again": {model.Status{Delivery: 5, Assignment: own, Lost: own}, false},
		"another session":         {model.Status{Delivery: 9000, Assignment: own}, false},
	} {
		m := &Member{status: model.Status{Delivery: 5}, sought: map[place]bool{{"t", 0}: true}}
		if m.forgetLost(&c.status); m.KeptSinceSeek("t", 0) != c.want {
			t.Errorf("%s: got %v, want %v", name, !c.want, c.want)
		}
	}
}
