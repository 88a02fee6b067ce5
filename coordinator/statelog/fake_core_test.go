package statelog

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/record"
)

// text is a message, and its result.
type text string

func (text) Bytes() int { return 0 }

// ask is a request to a wordCore. Its command is a list of these:
//
//	set KEY VALUE              writes a record
//	transactional KEY VALUE    writes it as a batch of a transaction
//	marker                     writes the end of that transaction
//	get KEY                    returns the value
//	send TEXT                  sends a message, and returns the result
//	exceed                     is rejected because of a limit
//	wait                       is answered after 10 seconds
type ask struct {
	msg.Completion
	command string
	value   string
	answers []string
}

// wordCore is a map whose content is in the log.
type wordCore struct {
	values   map[string]string
	out      Effects
	sending  *ask
	waiting  *ask
	deadline time.Time
	replayed []string
}

func (c *wordCore) Replay(b record.Batch, r record.Record) error {
	what := fmt.Sprintf("%s=%s", r.Key, r.Value)
	if b.Control() {
		what = "marker"
	} else {
		c.values[string(r.Key)] = string(r.Value)
	}
	if b.Transactional() {
		what += fmt.Sprintf(" of producer %d epoch %d", b.ProducerID(), b.ProducerEpoch())
	}
	c.replayed = append(c.replayed, what)
	return nil
}

func (c *wordCore) Observe(*metadata.Image)   {}
func (c *wordCore) FinishLoading(t time.Time) { c.deadline = t.Add(time.Hour) }

func (c *wordCore) Handle(q Request, now time.Time) {
	request := q.(*ask)
	for _, command := range strings.Split(request.command, ", ") {
		args := append(strings.Fields(command), "", "")
		key, value := args[1], args[2]
		switch args[0] {
		case "set":
			c.values[key] = value
			c.out.Records = append(c.out.Records, record.Record{Key: []byte(key), Value: []byte(value)})
		case "transactional":
			c.out.WriteBatch(transactionalBatch(key, value, 0x10))
		case "marker":
			c.out.WriteBatch(transactionalBatch("", "", 0x30))
		case "get":
			request.value = c.values[key]
		case "send":
			c.out.Sends = append(c.out.Sends, text(key))
			c.sending = request
			return
		case "exceed":
			c.answer(request, msg.Errorf(kerr.PolicyViolation, "max.words is reached"))
			return
		case "wait":
			c.waiting, c.deadline = request, now.Add(10*time.Second)
			return
		}
	}
	c.answer(request, nil)
}

// transactionalBatch returns a batch of one record with the given attributes.
func transactionalBatch(key, value string, attributes byte) record.Batch {
	const attributesAt = 22 // the lower byte
	b := record.Build([]record.Record{{Key: []byte(key), Value: []byte(value)}}, startTime)
	b[attributesAt] |= attributes
	b.StampProducer(7, 1, -1)
	return b
}

func (c *wordCore) answer(q *ask, err error) { c.out.Answers = append(c.out.Answers, Answer{q, err}) }

func (c *wordCore) Receive(result msg.Message, _ time.Time) {
	c.sending.value = string(result.(text))
	c.answer(c.sending, nil)
	c.sending = nil
}

func (c *wordCore) Tick(now time.Time) {
	if c.waiting != nil && !now.Before(c.deadline) {
		c.waiting.value = "late"
		c.answer(c.waiting, nil)
		c.waiting = nil
	}
	c.deadline = now.Add(time.Hour)
}

func (c *wordCore) NextDeadline() time.Time { return c.deadline }

func (c *wordCore) TakeEffects() Effects {
	out := c.out
	c.out = Effects{}
	return out
}

func (c *wordCore) Stop(err error) {
	for _, q := range []*ask{c.sending, c.waiting} {
		if q != nil {
			c.answer(q, err)
		}
	}
}

func (c *wordCore) Count() int { return len(c.values) }
