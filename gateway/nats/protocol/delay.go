package protocol

// A published message with one of these headers is delivered later, through the staging topic of its topic. They are stored in lower
// case, as Kafka producers write them, and that spelling is accepted, too.
const (
	// DeliverAt is the due time: milliseconds since 1970, or RFC 3339.
	DeliverAt = "Troupe-Deliver-At"
	// DelayMillis is how long after its append the message is due.
	DelayMillis = "Troupe-Delay-Ms"
)
