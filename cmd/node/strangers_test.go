package node

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/coordinator/bootstrap"
)

func TestStrangerIsLoggedOnceAndNoMemberIsToLeaveTheSeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for address, want := range map[string]string{
			"member:9093": "start that member", "found:9093": "start that member", "other:9093": "take it out of --seeds",
		} {
			var log strings.Builder
			n := &Node{o: Options{Seeds: []string{"member:9093", "other:9093"}}, limited: loglimit.New(zerolog.New(&log), nil)}
			n.member.identity.Store(&bootstrap.Identity{Cluster: "ours"})
			n.network.peers = datadir.NewPeerAddresses(1, zerolog.Nop(), func(msg.NodeID, msg.Endpoint) {})
			n.network.peers.Record(2, msg.Endpoint{Host: "member", Port: 9093})
			for range 10 {
				n.logStranger(address, "theirs")
			}
			if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, want) {
				t.Errorf("%s: got %q, want one line with %q", address, got, want)
			}
		}
	})
}
