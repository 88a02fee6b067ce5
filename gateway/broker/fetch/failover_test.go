package fetch

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/model"
)

func TestPatientReadWaitsForTheNextLeader(t *testing.T) {
	enforce := metadata.ConfigSet{Resource: "broker", Key: "authorizer.mode", Value: "on"}
	elect := func(c *cluster) { c.change(func() { c.leader = 2 }) }
	for want, then := range map[string]func(c *cluster, r *Reader, cancel func()){
		"0 [0] 1":                    func(c *cluster, _ *Reader, _ func()) { elect(c); c.append(1, 0) },
		"0 [] 0":                     func(c *cluster, _ *Reader, _ func()) { elect(c); time.Sleep(58 * time.Second) },
		"LEADER_NOT_AVAILABLE":       func(*cluster, *Reader, func()) { time.Sleep(time.Second) },
		"REQUEST_TIMED_OUT":          func(_ *cluster, _ *Reader, cancel func()) { cancel() },
		"BROKER_NOT_AVAILABLE":       func(_ *cluster, r *Reader, _ func()) { r.Close() },
		"TOPIC_AUTHORIZATION_FAILED": func(c *cluster, _ *Reader, _ func()) { c.authority.Apply(imageWith(t, enforce)) },
	} {
		onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
			result, cancel := begin(r, ann, Request{Start: at(0), MaxBytes: 1, Wait: time.Minute, Patience: time.Minute})
			c.change(func() { c.leader = msg.NoNode })
			time.Sleep(2 * time.Second)
			then(c, r, cancel)
			time.Sleep(time.Second)
			if len(result) == 0 {
				t.Fatalf("got no result, want %s", want)
			}
			if got := describe(<-result); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

func TestWaitFromLatestIsNotRepeatedAtALaterOffset(t *testing.T) {
	onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
		latest := model.Start{From: model.FromLatest}
		result, _ := begin(r, ann, Request{Start: latest, MaxBytes: 1, Wait: time.Minute, Patience: time.Minute})
		c.change(func() { c.leader = 2 })
		c.append(1, 0)
		if got, want := describe(<-result), "NOT_LEADER_OR_FOLLOWER"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestPatientReadOutlastsTheLossOfItsLeadersNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		r := c.nodes[2]
		result, _ := begin(r, ann, Request{Start: at(0), MaxBytes: 1, Wait: time.Minute, Patience: time.Minute})
		r.o.Calls.PeerDown(1)
		defer synctest.Wait() // node 1 responds before the links are closed
		c.change(func() { c.leader = 2 })
		c.append(1, 0)
		if got, want := describe(<-result), "0 [0] 1"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}
