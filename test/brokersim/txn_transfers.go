package brokersim

import (
	"errors"
	"fmt"
	"time"
)

// accounts is the number of accounts among which money is transferred. Each is a partition.
const accounts = 4

// Transfer starts n clients that transfer money between the partitions of a new topic until Check, each transfer in a
// transaction. Other clients read the topic with read_committed.
func (c *Cluster) Transfer(topic string, n int) {
	c.transacts()
	c.CreateTopic(topic, accounts, min(3, len(c.nodes)))
	c.transferIn(topic, n)
}

func (c *Cluster) transferIn(topic string, n int) {
	k, t := c.txns, c.topicNamed(topic)
	if t == nil {
		return
	}
	for _, id := range t.partitions {
		reads := &committedReads{txns: k, id: id}
		k.reads = append(k.reads, reads)
		(&tail{cluster: c, id: id, committed: reads}).fetch()
	}
	for i := range n {
		id := fmt.Sprint(topic, "-", i)
		k.client("transfer", func(s *script) { k.transfer(newTxnProducer(s, id), t) })
	}
}

// transfer runs transactions until one was committed after the last fault.
func (k *transactions) transfer(p *txnProducer, t *topic) {
	for replaced := false; ; p.pause(200 * time.Millisecond) {
		healed := k.cluster.healed
		if !healed && p.oneIn(15) {
			replaced = true
			k.client("successor", func(s *script) { k.transfer(newTxnProducer(s, p.id), t) })
		}
		done := p.transact(func() error { return k.move(p, t, healed) })
		if replaced && (!done || p.oneIn(3)) || healed && done {
			return
		}
	}
}

// move writes a transfer: to each of some accounts a change, whose sum is 0. Clients sometimes abort, or take too long.
func (k *transactions) move(p *txnProducer, t *topic, healed bool) error {
	sum := 0
	to := p.random.Perm(len(t.partitions))[:2+p.random.IntN(len(t.partitions)-1)]
	for i, partition := range to {
		change := p.random.IntN(100)
		if i == len(to)-1 {
			change = -sum
		}
		sum += change
		if err := p.write(t, int32(partition), fmt.Sprint(change)); err != nil {
			return err
		}
	}
	switch {
	case healed:
	case p.oneIn(10):
		p.linger(p.timeout + p.timeout/4)
	case p.oneIn(6):
		return errChanged
	}
	return nil
}

var errChanged = errors.New("the client has changed its mind")
