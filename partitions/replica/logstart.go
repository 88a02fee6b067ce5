package replica

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// logStartProposal is a new log start that is proposed and not yet applied.
type logStartProposal struct {
	index   uint64
	start   int64
	request *msg.DeleteRecords // nil if retention proposed it
	expired []Expiry           // what retention deletes
}

// DeleteRecords handles a request to advance the log start.
func (c *Core) DeleteRecords(d *msg.DeleteRecords) {
	start, end := d.Offset, c.highWater
	if c.onlyMember { // clients count on what acks=1 has acknowledged (msg.State.Acknowledged), which commits before the new start
		end = max(end, c.next)
	}
	if start == -1 {
		start = end
	}
	err := c.checkLeads(-1, "deleting records of")
	switch {
	case err != nil:
	case !c.TopicConfig.Delete:
		err = msg.Errorf(kerr.PolicyViolation, "deleting records of partition %s of %s: its cleanup.policy has no delete", c.ID, c.Topic)
	case start < 0 || start > end:
		err = msg.Errorf(kerr.OffsetOutOfRange, "deleting records of partition %s of %s before offset %d: the log reaches from %d to %d",
			c.ID, c.Topic, start, c.logStart, end)
	case start <= c.logStart:
		c.answerDeleteRecords(d, c.logStart, nil)
		return
	default:
		err = c.proposeLogStart(logStartProposal{start: start, request: d})
	}
	if err != nil {
		c.answerDeleteRecords(d, -1, err)
	}
}

func (c *Core) proposeLogStart(p logStartProposal) error {
	f := binary.BigEndian.AppendUint64(wal.NewFrame(8), uint64(p.start))
	wal.Frame(f).Seal(wal.KindLogStart, c.term, c.next, 0, -1)
	if err := c.proposeFrame(f); err != nil {
		return msg.Errorf(kerr.NotLeaderForPartition, "deleting records of partition %s of %s: %v; look up its leader and try again", c.ID,
			c.Topic, err)
	}
	p.index = c.last
	c.logStartProposals = append(c.logStartProposals, p)
	return nil
}

// completeLogStarts completes the requests for log starts that were applied by the entry at index or an earlier one.
func (c *Core) completeLogStarts(index uint64) {
	for len(c.logStartProposals) > 0 && c.logStartProposals[0].index <= index {
		c.answerDeleteRecords(c.logStartProposals[0].request, c.logStart, nil)
		for _, e := range c.logStartProposals[0].expired {
			c.Expired(e)
		}
		c.logStartProposals = c.logStartProposals[1:]
	}
}

func (c *Core) answerDeleteRecords(d *msg.DeleteRecords, low int64, err error) {
	if d != nil {
		c.answers = append(c.answers, answer{deleteRecords: d, logStart: low, err: err})
	}
}
