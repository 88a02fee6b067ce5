package controller

import (
	"fmt"
	"testing"

	"github.com/troupe/troupe/actors/configs"
)

func TestSessionTimeoutMatchesConfigs(t *testing.T) {
	s := Settings{}.withDefaults()
	shown := configs.BrokerDefaults(1)
	for name, inForce := range map[string]int64{
		"broker.heartbeat.interval.ms": s.HeartbeatInterval.Milliseconds(),
		"broker.session.timeout.ms":    s.SessionTimeout.Milliseconds(),
	} {
		if got, want := shown[name], fmt.Sprint(inForce); got != want {
			t.Errorf("%s is shown as %s, and is %s", name, got, want)
		}
	}
}
