package client

import "github.com/troupe/troupe/gateway/client/order"

// transactionRoom is what is left of the limits of a call.
type transactionRoom struct {
	messages, memory, compressed int
	// perPartition limits the compressed bytes of each part.
	perPartition int
	used         bool
}

// transactionPart is what a transaction has of one partition.
type transactionPart struct {
	TopicPartition
	waiting []*order.Entry[queued]
	// taken is how many of the waiting messages it has, and compressed their size.
	taken, compressed int
}

// admit adds the next waiting message to a part, and reports whether it fits. The first one of a transaction always does, and that of a
// part may exceed perPartition.
func (r *transactionRoom) admit(p *transactionPart) bool {
	next := p.waiting[p.taken].Value
	memory, compressed := next.message.memory(), int(next.compression*float64(next.message.encodedSize()))
	if r.used && (r.messages == 0 || memory > r.memory || compressed > r.compressed) ||
		p.taken > 0 && p.compressed+compressed > r.perPartition {
		return false
	}
	r.used, r.messages, r.memory, r.compressed = true, r.messages-1, r.memory-memory, r.compressed-compressed
	p.taken, p.compressed = p.taken+1, p.compressed+compressed
	return true
}
