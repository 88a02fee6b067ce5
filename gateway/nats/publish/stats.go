package publish

import "sync/atomic"

type counters struct {
	messages, bytes, appends, acknowledged, duplicates, refused, lost, warned, forwarded, stalls, broken atomic.Int64
}

// Stats are the metrics of an API. All but Held count since the start.
type Stats struct {
	// Messages and Bytes were received. Appends is the number of appends made from them. Forwarded messages went to
	// other nodes.
	Messages, Bytes, Appends, Forwarded int64
	// Acknowledged and Refused messages were answered. Duplicates had been appended before. Lost messages had no reply
	// subject, and were not appended.
	Acknowledged, Refused, Duplicates, Lost int64
	// Warned messages had no reply subject, and were accepted with a warning.
	Warned int64
	// Stalls counts how often reading stopped because too much was in flight, Broken the lost connections.
	Stalls, Broken int64
	// Held is the size of the messages in flight, in bytes.
	Held int64
}

// Stats returns the current metrics.
func (api *API) Stats() Stats {
	s := &api.stats
	return Stats{
		Messages: s.messages.Load(), Bytes: s.bytes.Load(), Appends: s.appends.Load(), Forwarded: s.forwarded.Load(),
		Acknowledged: s.acknowledged.Load(), Refused: s.refused.Load(), Duplicates: s.duplicates.Load(), Lost: s.lost.Load(),
		Warned: s.warned.Load(), Stalls: s.stalls.Load(), Broken: s.broken.Load(), Held: api.held(),
	}
}

// held returns the size of all messages that are not answered. They move from backlogs into flight, so reading in this order misses none.
func (api *API) held() int64 {
	validating := int64(api.validating.InUse())
	return validating + api.inFlight.bytes.Load()
}
