package clusterhealth

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// AddressWarnings names the Kafka addresses that several running nodes advertise, since only one of them can respond there. That is no
// fault: the listener may be unused, or only serve to bootstrap.
func (o *Observer) AddressWarnings() (all []string) {
	type place struct {
		machine, host string
		port          int
	}
	first := map[place]msg.NodeID{}
	for _, n := range o.Image.Nodes() {
		if n.Fenced {
			continue
		}
		for _, listener := range slices.Sorted(maps.Keys(n.Listeners)) {
			at := n.Listeners[listener]
			p := place{host: canonicalHost(at.Host), port: int(at.Port)}
			if p.host == localhost { // each machine has its own
				p.machine = canonicalHost(n.Peer.Host)
			}
			if other, taken := first[p]; !taken {
				first[p] = n.ID
			} else if other != n.ID {
				all = append(all, fmt.Sprintf("the nodes %d and %d both advertise port %d of %q (listener %q), so clients reach only "+
					"one of them: correct --kafka-advertise", other, n.ID, at.Port, at.Host, listener))
			}
		}
	}
	return all
}

const localhost = "localhost"

func canonicalHost(host string) string {
	if host == "127.0.0.1" || host == "::1" {
		return localhost
	}
	return strings.ToLower(host)
}
