// Package outbox decides what a publisher sends to one partition, and when: which messages share a batch, how many
// batches are in flight, what is sent again, and with which sequence numbers (KIP-98), so that every message is
// appended once and in order. It is the publisher's buffer, in front of the connection.
//
// It is a pure core: messages, responses and the time go in; batches to send and decisions come out. A message is
// decided when its final outcome is known: it is in the log, or it has failed. The package has no goroutines, clock or
// I/O. The client drives an outbox, from one goroutine at a time:
//
//	o := outbox.New[*pending](options)
//	o.SetProducer(id, 0)
//	o.Add(m, size, now)
//	e := o.Step(now)                           // send e.Send in order, report e.Decided
//	e = o.HandleResponse(token, batch, r, now) // do the same with its effects; then Step
//	at, ok := o.NextStep()                     // Step again at that time, if nothing happens before
//
// # How messages are neither lost nor duplicated
//
// A batch gets its sequence numbers when it is first sent, and keeps them. At most five batches are in flight, as a
// broker recognizes duplicates among a producer's last five batches. Only one is in flight until the broker knows the
// producer, and again after a minute of silence, when the broker may have forgotten it.
//
// When a response is missing, or is an error that may pass, the first undecided batch is sent alone, with a growing
// delay, until it is acknowledged. Then all batches behind it are sent again, in order. The broker recognizes those
// that it had already appended.
//
// A batch that is refused for good leaves a gap in the sequence. When everything before it is decided, the producer's
// epoch is raised, which fences batches that may still be on their way, and all batches behind it get new sequence
// numbers.
//
// A batch that is too large, or has an invalid message, is halved when everything before it is decided, until the halves are appended
// or single messages are refused. After one that was too large, new batches have at most half its size.
//
// All this requires that a broker remembers a producer for longer than a batch may stay undecided: by default it does
// so for a day (producer.id.expiration.ms).
//
// A batch that stays undecided for longer than Options.DeliveryTimeout fails, together with all that were sent behind
// it. The decision says whether they may have been appended.
package outbox
