//go:build !race

// Under the race detector, a small machine does not reach the rates from which mistakes are named.

package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/ops/top"
	"github.com/troupe/troupe/test/long"
)

// behave starts 189 clients that make no mistake, although most send single records, and some commit often.
func (c crowd) behave() {
	for protocol, dial := range c.protocols() {
		for n := range 63 {
			one := dial(fmt.Sprintf("healthy-%s-%d", protocol, n), true)
			c.Cleanup(one.close)
			if n == 0 {
				c.repeat(50*time.Millisecond, func(i int) { one.commit(20 * i) })
			} else {
				c.repeat(time.Second, func(i int) { one.produce("orders", fmt.Sprint(n, i), 1+n/50*9) })
			}
		}
	}
}

// misbehave starts 11 clients that are named after their protocol and their mistake, and returns what stops each.
func (c crowd) misbehave() map[string]func() {
	culprits := map[string]func(){}
	for protocol, dial := range c.protocols() {
		for _, kind := range []string{top.ProducerPerRecord, top.ConnectionPerRecord} {
			if name := protocol + "-" + kind; name != "http-"+top.ProducerPerRecord { // HTTP has no producers
				culprits[name] = c.repeat(100*time.Millisecond, func(i int) {
					one := dial(name, kind == top.ProducerPerRecord)
					one.produce("orders", fmt.Sprint(i), 1)
					one.close()
				})
			}
		}
		commits, heats := protocol+"-"+top.CommitPerRecord, protocol+"-"+top.HotPartition
		consumer, producer := dial(commits, false), dial(heats, false)
		c.Cleanup(consumer.close)
		c.Cleanup(producer.close)
		culprits[commits] = c.repeat(10*time.Millisecond, consumer.commit)
		culprits[heats] = c.repeat(200*time.Millisecond, func(int) { producer.produce(protocol, "key", 100) })
	}
	return culprits
}

// That this takes one window is asserted in virtual time, in gateway/ops/top. With -v the test logs the real time.
func TestTopNamesEachCulpritAmong200ClientsAndNobodyElse(t *testing.T) {
	long.Test(t)
	nodes := startThree(t, func(*Options) {})
	for _, topic := range []string{"orders", "kafka", "nats", "http"} {
		createTopic(t, nodes[0], topic, 3)
	}
	var culprits map[string]func()
	began := time.Now()
	judge := func(s *top.Snapshot) {
		for _, f := range s.Findings {
			if f.Client == nil {
				continue
			}
			if name := f.Client.ID; strings.HasPrefix(name, "healthy") {
				t.Fatalf("got the finding %q, want none about a healthy client", f.Text)
			} else if stop := culprits[name]; stop != nil && name == f.Client.Protocol+"-"+f.Kind {
				t.Logf("after %.1f s: %s", time.Since(began).Seconds(), f.Text)
				stop()
				delete(culprits, name)
			}
		}
	}
	awaitTop(t, nodes[2], "a measurement", func(*top.Snapshot) bool { return true })
	crowdAt(t, nodes[0]).behave()
	awaitTop(t, nodes[2], "the healthy clients", func(s *top.Snapshot) bool {
		judge(s)
		return s.ActiveClients >= 180
	})
	began, culprits = time.Now(), crowdAt(t, nodes[1]).misbehave()
	awaitTop(t, nodes[2], "a finding for each culprit", func(s *top.Snapshot) bool {
		judge(s)
		return len(culprits) == 0
	})
}
