package brokersim

import (
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// history checks that a consumer gets every committed record of a tiered partition that retention has not passed, through Kafka's API.
type history struct {
	id msg.TopicPartition
	// origin is the watched partition that has had the same records before the offset end. It is id, unless that is a fork.
	origin msg.TopicPartition
	end    int64
	// expires is set if the partition has tieredRetention.
	expires bool
}

// serverOf returns the node that serves a partition and its state there, or nil.
func (c *Cluster) serverOf(id msg.TopicPartition) (*node, *msg.State) {
	for _, n := range c.nodes {
		if p, here := n.partition(id); here && n.running() && serves(n, p.View().State()) {
			return n, p.View().State()
		}
	}
	return nil, nil
}

// read reads from the log start to the last stable offset, and reports whether it got there.
func (h history) read(s *script) bool {
	c := s.cluster
	n, state := c.serverOf(h.id)
	if n == nil {
		return false
	}
	line, err := c.asker(n, s.name)
	if err != nil {
		return false
	}
	defer line.wire.close()
	h.checkStart(c, state.LogStart)
	var committed *committedReads
	if c.txns != nil && !h.expires && h.id == h.origin {
		committed = &committedReads{txns: c.txns, id: h.id}
		c.txns.reads = append(c.txns.reads, committed)
	}
	for at := state.LogStart; at < min(h.end, state.LastStable); {
		got := h.fetch(s, line, at)
		if got == nil {
			return false
		}
		if committed != nil {
			committed.got(h.id, at, got)
		}
		if state.Tier != nil && at < state.Tier.LocalStart {
			c.sometimes(readRemotely)
		}
		at = h.compare(c, at, got.RecordBatches)
	}
	return true
}

// fetch returns nil unless it has got records.
func (h history) fetch(s *script, line *asker, at int64) *kmsg.FetchResponseTopicPartition {
	var response *kmsg.FetchResponse
	s.wait(func(wake func()) {
		line.ask(fetchRequest(h.id, at, -1, msg.ReadCommitted), func(r kmsg.Response) {
			response, _ = r.(*kmsg.FetchResponse)
			wake()
		})
		s.cluster.clock.AfterFunc(requestTimeout, wake)
	})
	if response == nil || len(response.Topics) == 0 {
		return nil
	}
	got := &response.Topics[0].Partitions[0]
	if got.ErrorCode == kerr.OffsetOutOfRange.Code {
		h.checkStart(s.cluster, at+1)
	}
	if got.ErrorCode != 0 || len(got.RecordBatches) == 0 {
		return nil
	}
	return got
}

// compare returns the offset after the batches.
func (h history) compare(c *Cluster, at int64, batches []byte) int64 {
	for len(batches) > 0 && at < h.end {
		b, rest, err := record.Next(batches)
		if err != nil || b.BaseOffset() != at {
			c.violated("history", "partition %s: a consumer got no batch that begins at offset %d: %v", h.id, at, err)
			return h.end
		}
		batches, at = rest, b.LastOffset()+1
		if at != h.end { // a fork may have cut its last batch
			c.checks.reads.early = append(c.checks.reads.early, earlyRead{h.origin, b.BaseOffset(), crc32.Checksum(b, castagnoli)})
		}
	}
	return at
}

func (c *Cluster) clockFaults() int {
	return c.suffered["clock"] + c.suffered["clock-ahead"] + c.suffered["clock-behind"]
}

// checkStart checks that the records before an offset have expired. Several wrong clocks may be a majority.
func (h history) checkStart(c *Cluster, start int64) {
	ahead := c.knobs.skew + time.Duration(c.knobs.drift*float64(c.Now()))
	expired := c.clock.Now().Add(ahead - tieredRetention).UnixMilli()
	for _, b := range c.checks.committed.log(h.origin).batches {
		if b.base < start && b.end() <= h.end && (!h.expires || b.time > expired && c.clockFaults() < 2) {
			c.violated("history", "partition %s: offset %d is within retention, and the log begins at %d", h.id, b.base, start)
			return
		}
	}
}
