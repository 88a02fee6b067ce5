package outbox

import "slices"

// splitFirst replaces the first batch in flight by its halves. Their messages keep their sequence numbers, as in Kafka's Java client. So
// the epoch can stay, and if an earlier send has appended the whole batch, the halves are out of order instead of duplicates.
func (o *Outbox[M]) splitFirst() {
	whole := o.inFlight[0]
	part := func(from, to int) *Batch[M] {
		return &Batch[M]{
			Messages: whole.Messages[from:to:to], ProducerID: whole.ProducerID, ProducerEpoch: whole.ProducerEpoch,
			Sequence: advanceSequence(whole.Sequence, from), Attempts: whole.Attempts - 1, created: whole.created,
		}
	}
	n := len(whole.Messages)
	whole.decided = true
	o.effects.Split = append(o.effects.Split, whole)
	o.inFlight = slices.Replace(o.inFlight, 0, 1, part(0, n/2), part(n/2, n))
	for _, b := range o.inFlight {
		b.awaitingResponse = false
	}
	o.probing, o.failures, o.resend = false, 0, true
}
