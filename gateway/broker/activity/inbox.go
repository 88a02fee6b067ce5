package activity

import (
	"bytes"
	"math/bits"

	"github.com/troupe/troupe/gateway/auth"
)

// A NATS message does not name its sender, and may be handled on another node than the one that the sender is connected to. But its
// reply subject is in an inbox to which the sender subscribes. So one node counts for the inbox, another reports whose it is, and the
// two are joined when the reports are added up.

// maxInboxes bounds the inboxes that a node counts for. The records of further ones are not attributed to their clients.
const maxInboxes = 4096

// Inbox is a hash of the subjects on which a NATS client receives responses. It is 0 for other subjects.
type Inbox uint64

var inboxPrefix = []byte("_INBOX.")

// InboxOf returns the inbox of a reply subject, or of a subscription. Libraries use _INBOX.<id>.<request>, or _INBOX.<id> for a single
// request. A node that passes a message on puts an inbox of its own in front.
func InboxOf(subject []byte) Inbox {
	if !bytes.HasPrefix(subject, inboxPrefix) {
		return 0
	}
	for at := 0; at >= 0; at = bytes.Index(subject, inboxPrefix) {
		subject = subject[at+len(inboxPrefix):]
	}
	if dot := bytes.LastIndexByte(subject, '.'); dot >= 0 {
		subject = subject[:dot]
	}
	return Inbox(hash(hashSeed, subject))
}

// hashSeed begins a hash. Multiplying one by goldenRatio mixes its low bits into the high ones.
const hashSeed, goldenRatio = 14695981039346656037, 0x9e3779b97f4a7c15

// hash continues an FNV-1a hash.
func hash[T string | []byte](h uint64, text T) uint64 {
	for i := range len(text) {
		h = (h ^ uint64(text[i])) * 1099511628211
	}
	return h
}

func (m *Monitor) inbox(in Inbox) *Counters {
	s := m.measurement()
	if s == nil || in == 0 {
		return nil
	}
	if found := s.inboxes.find(in); found != nil || !s.admits(in) {
		return found
	}
	return s.inboxes.add(in, s)
}

// admits reports whether to count for a new inbox. A client with an inbox per record would fill the table, which then shows nothing new
// for seconds. So the second half takes the first few of each second, and an ever smaller sample of the others, the same on all nodes.
func (s *measurement) admits(in Inbox) bool {
	const firstFew, halveEvery = 64, maxInboxes / 16
	size := s.inboxes.size.Load()
	if size < maxInboxes/2 || size >= maxInboxes {
		return size < maxInboxes
	}
	return s.newInboxes.Add(1) <= firstFew || int64(bits.LeadingZeros64(uint64(in)*goldenRatio)) > (size-maxInboxes/2)/halveEvery
}

// Sender returns the counters of the NATS client that has named a reply subject, or nil.
func (m *Monitor) Sender(reply []byte) *Counters {
	if !m.Measuring() {
		return nil
	}
	return m.inbox(InboxOf(reply))
}

// Caller returns the counters for a request of a NATS or HTTP client whose response goes to an address, or nil.
func (m *Monitor) Caller(c *auth.Client, reply string) *Counters {
	switch {
	case !m.Measuring() || reply == "":
		return nil
	case c.ID == HTTP:
		return m.Client(HTTPClient(c))
	}
	return m.Sender([]byte(reply))
}

// Claim reports that an active client of this node subscribes to an inbox, and returns the counters of the inbox. Their SingleUses
// count for the client only if the inbox turns out to have exactly one record.
func (m *Monitor) Claim(in Inbox, owner *Client) *Counters {
	c := m.inbox(in)
	if c != nil {
		c.owner.Store(owner)
		c.claimed.Store(true)
	}
	return c
}
