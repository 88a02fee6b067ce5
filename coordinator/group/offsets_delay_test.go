package group

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

func TestTheCursorOfAStagingTopicNeverExpires(t *testing.T) {
	c := &core{}
	c.now = time.UnixMilli(2)
	for id, want := range map[string]bool{msg.DelayGroupPrefix + "orders.delayed": false, "billing": true} {
		if got := c.expired(&group{id: id}, "orders.delayed", offset{expires: 1}); got != want {
			t.Errorf("group %s: got expired %t, want %t", id, got, want)
		}
	}
}
