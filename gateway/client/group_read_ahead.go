package client

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"
)

const (
	// rationingBytes is how much a member holds before it stops reading ahead, and rations its memory.
	rationingBytes = 32 << 20
	// sharedBytes is the sum of the shares.
	sharedBytes = 64 << 20
	// rationingTime is how long rationing outlasts its cause, since beginning it can cost a fetch.
	rationingTime = 5 * time.Second
	// messageOverhead is about the size of a Message and its entry in the queue.
	messageOverhead = 256
	// usualRecordOverhead is about what a record takes in a batch beside its key, value and headers.
	usualRecordOverhead = 8
)

// readAhead bounds the memory of a member. It can't stop reading at a limit, as stuck partitions could use all of that up. Beyond
// rationingBytes, it gives each partition a share instead. Outside of rounds there need not be more shares than handlers: such a member
// reads only while a handler is idle, and then each partition with messages occupies another handler.
//
// The member's mu guards it.
type readAhead struct {
	window, handlers int
	batchSize        int // 0 without batches
	backlog          func(TopicPartition) int
	sizer            *fetchSizer

	held map[TopicPartition]*heldPartition
	// bytes is the size of all blocks that have portions.
	bytes int
	// messages is the sum of the backlogs, and backlogBytes about their size.
	messages, backlogBytes int
	// messageSize is the mean of the last poll, or of the backlogs if that is less: one large message must not stop reading ahead.
	messageSize int
	// shares is 0 unless memory is rationed.
	shares        int
	rationedUntil time.Time
	// sharesAll gives each assigned partition a share. While it is set, memory is also rationed until sharedUntil.
	sharesAll   bool
	sharedUntil time.Time
}

type heldPartition struct {
	portions []portion // the oldest first
	messages int       // of all portions
	// soft and hard are its limits, or 0 if memory was not rationed when it last got messages.
	soft, hard int
}

// portion is what one poll has returned of a partition.
type portion struct {
	messages, bytes int
	block           *block
}

// block is memory that is freed only as a whole. The messages of a poll share an array, and may share the buffer of a response.
type block struct{ portions, bytes int }

func (r *readAhead) rationed() bool { return r.shares > 0 }

// limits returns the backlog at which a partition is full, and that at which it must not be read. Between them, the member need not stop
// reading the others until it has throttled this one.
func (r *readAhead) limits(tp TopicPartition) (soft, hard int) {
	if h := r.held[tp]; r.rationed() && h != nil && h.soft > 0 {
		return min(h.soft, r.window), min(h.hard, r.window)
	}
	return r.window, r.window
}

// update forgets the portions that have left the queue, and begins or ends rationing.
func (r *readAhead) update(now time.Time, assigned int) {
	r.messages, r.backlogBytes = 0, 0
	for tp, h := range r.held {
		backlog := r.backlog(tp)
		r.messages += backlog
		r.release(h, backlog)
		r.backlogBytes += h.backlogBytes(backlog)
		if backlog == 0 {
			delete(r.held, tp)
		}
	}
	if r.bytes >= rationingBytes {
		r.rationedUntil = now.Add(rationingTime)
	}
	if r.sharesAll && r.bytes >= rationingBytes/4 { // or the first partitions leave no room for the last
		r.sharedUntil = now.Add(rationingTime)
	}
	if now.Before(r.rationedUntil) || r.sharesAll && now.Before(r.sharedUntil) {
		if !r.sharesAll {
			assigned = min(assigned, r.handlers)
		}
		r.shares = max(1, assigned)
		r.sizer.ration(r.fetchShare())
	} else {
		r.shares = 0
		r.sizer.ration(0)
	}
}

// fetchShare is a third of a share: a partition may be throttled beyond one third, and is not read beyond two. Hundreds of shares must not
// make a handler's batches small, so the partitions then rather take turns at the memory.
func (r *readAhead) fetchShare() int {
	batch := min(r.batchSize*r.messageSize, partitionFetchBytes, sharedBytes/r.handlers/3)
	return max(1, sharedBytes/r.shares/3, batch)
}

func (r *readAhead) release(h *heldPartition, backlog int) {
	for len(h.portions) > 0 && h.messages-h.portions[0].messages >= backlog {
		p := h.portions[0]
		h.portions, h.messages = h.portions[1:], h.messages-p.messages
		p.block.portions--
		if p.block.portions == 0 {
			r.bytes -= p.block.bytes
		}
	}
}

// add counts the messages of a poll, and passes them to enqueue. It follows an update. If memory is short, it passes copies, so that a
// slow partition does not keep the memory of the others.
func (r *readAhead) add(got polled, enqueue func([]Message)) {
	separate := len(got.next) > 1 && r.bytes >= r.copyingBytes()
	shared, total := new(block), 0
	for rest := got.messages; len(rest) > 0; {
		tp, p := TopicPartition{rest[0].Topic, rest[0].Partition}, portion{block: shared}
		for ; p.messages < len(rest) && tp == (TopicPartition{rest[p.messages].Topic, rest[p.messages].Partition}); p.messages++ {
			p.bytes += rest[p.messages].memory()
		}
		messages := rest[:p.messages]
		if separate {
			messages, p.block = cloneMessages(messages), new(block)
		}
		r.hold(tp, p)
		enqueue(messages)
		rest, total = rest[p.messages:], total+p.bytes
	}
	r.messageSize = min(total/len(got.messages), r.backlogBytes/r.messages)
}

// copyingBytes is how much the member holds before it copies messages. Outside of rounds, one handler finishes a poll before the next.
func (r *readAhead) copyingBytes() int {
	switch {
	case r.rationed() && r.sharesAll:
		return rationingBytes / 4
	case r.rationed() && r.handlers > 1:
		return 0
	}
	return sharedBytes
}

func (r *readAhead) hold(tp TopicPartition, p portion) {
	h := r.held[tp]
	if h == nil {
		h = new(heldPartition)
		r.held[tp] = h
	}
	h.portions, h.messages, h.soft, h.hard = append(h.portions, p), h.messages+p.messages, 0, 0
	p.block.portions++
	p.block.bytes += p.bytes
	r.bytes += p.bytes
	r.messages, r.backlogBytes = r.messages+p.messages, r.backlogBytes+p.bytes
	if r.rationed() {
		h.soft = max(h.newestWithin(r.fetchShare())+1, r.leastShare())
		h.hard = max(h.newestWithin(2*r.fetchShare())+1, h.soft)
	}
}

// leastShare is how many messages a partition may hold however large they are: enough for its current batch and the next, or for its part
// of the handlers and their next messages.
func (r *readAhead) leastShare() int {
	least := cmp.Or(2*r.batchSize, 2*r.handlers/len(r.held))
	if r.messages >= r.window {
		return min(least, r.window/r.shares)
	}
	return least
}

// backlogBytes estimates the size of the newest messages.
func (h *heldPartition) backlogBytes(backlog int) (bytes int) {
	for _, p := range slices.Backward(h.portions) {
		n := min(backlog, p.messages)
		bytes, backlog = bytes+p.bytes/p.messages*n, backlog-n
	}
	return bytes
}

// newestWithin returns the number of messages in the newest portions that fit into room. It always counts the last one, so that the next
// is fetched while that is handled.
func (h *heldPartition) newestWithin(room int) (messages int) {
	for _, p := range slices.Backward(h.portions) {
		room -= p.bytes
		if room < 0 && messages > 0 {
			break
		}
		messages += p.messages
	}
	return messages
}

// memory returns about how many bytes a message takes while a member holds it.
func (m *Message) memory() int { return m.size() + messageOverhead }

// encodedSize returns about how many bytes a message takes in a batch without compression.
func (m *Message) encodedSize() int { return m.size() - recordOverhead + usualRecordOverhead }

func sumOf(messages []Message, size func(*Message) int) (n int) {
	for i := range messages {
		n += size(&messages[i])
	}
	return n
}

// cloneMessages copies messages that are freed together, so their keys and values share an allocation.
func cloneMessages(messages []Message) []Message {
	size := 0
	for i := range messages {
		size += len(messages[i].Key) + len(messages[i].Value)
	}
	clones, all := slices.Clone(messages), make([]byte, 0, size)
	clone := func(b []byte) []byte {
		if b == nil {
			return nil
		}
		all = append(all, b...)
		return slices.Clip(all[len(all)-len(b):])
	}
	for i := range clones {
		m := &clones[i]
		m.Key, m.Value, m.Headers = clone(m.Key), clone(m.Value), slices.Clone(m.Headers)
		for j, h := range m.Headers {
			m.Headers[j] = Header{strings.Clone(h.Key), bytes.Clone(h.Value)}
		}
	}
	return clones
}
