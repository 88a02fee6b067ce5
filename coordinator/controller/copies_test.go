package controller

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/endpoint"
)

func endpoints(t *testing.T, text string) (all []msg.Endpoint) {
	for address := range strings.FieldsSeq(text) {
		at, err := endpoint.Parse(address)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, at)
	}
	return all
}

func TestControllerSuspendsDeletionIfNoAddressRemains(t *testing.T) {
	for name, c := range map[string]struct {
		former, present string
		want            bool
	}{
		"a restart":                            {"a:9092 a:9093", "A:9092 A:9093", false},
		"a pod with a new external address":    {"10.0.0.1:9094 pod:9093", "10.0.0.2:9094 pod:9093", false},
		"a recreated container":                {"1f2e:9092 127.0.0.1:9093", ":9092 127.0.0.1:9093", false},
		"a node that another has linked to":    {"a:9093 b:9093", "x:9092 x:9093 b:9093", false},
		"a copy whose other nodes are missing": {"a:9093 b:9093 c:9093", "x:9092 x:9093 y:9093", true},
		"a copy with the default of --peer":    {"prod:9092 127.0.0.1:9093", "staging:9092 127.0.0.1:9093", true},
		"a copy with all defaults":             {"prod:9092 127.0.0.1:9093", "localhost:9092 127.0.0.1:9093", true},
		"a copy on the same machine":           {"prod:9092 prod:9093", ":19092 :19093", true},
	} {
		l := newCollectorTest(t)
		core := l.s.core
		core.node.Listeners = map[string]msg.Endpoint{}
		for _, at := range endpoints(t, c.former) {
			core.node.Listeners[endpoint.HostPort(at)] = at
		}
		core.decide()
		l.s.commitRound()
		core.node.Incarnation, core.addresses = "next", func() []msg.Endpoint { return endpoints(t, c.present) }
		core.decide()
		l.s.commitRound()
		if got := core.image.Collector().Suspended; (got == movedAway) != c.want || !core.hasRegistration() {
			t.Errorf("%s: got the suspension %q, want one: %t, and the registration", name, got, c.want)
		}
	}
}
