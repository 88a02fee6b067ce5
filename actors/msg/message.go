package msg

// Message is any message to an actor.
type Message interface {
	// Bytes returns how much the message counts against the mailbox's budget. Control messages return 0 and are never
	// rejected by a full mailbox.
	Bytes() int
}

// Request is a message that must be answered.
type Request interface {
	Message
	// Refuse answers the request with an error. The actor system calls it for requests that can't be delivered, and for
	// the request that an actor was handling when it panicked. It has no effect if the request is already answered.
	Refuse(err error)
}

// Transient is a message that may be lost, because its sender repeats it. It is dropped while the actor waits for a
// restart.
type Transient interface {
	Message
	Transient()
}

// Weighted is a message that may have to wait for more urgent ones of other actors. The order of a mailbox is not affected.
type Weighted interface {
	Message
	Weight() Weight
}

// Weight says how soon a message wakes its actor.
type Weight uint8

const (
	// Urgent wakes it at once, as do all messages without a weight.
	Urgent Weight = iota
	// Critical is urgent, and so are its follow-ups.
	Critical
	// Light is a client's work. It is urgent, unless the node is congested.
	Light
	// Bulk is a heavy client's work. Only a few actors at a time are woken for that, and it gathers in the mailboxes of the others.
	Bulk
	// Large is like Bulk, for work that copies many bytes to few actors. It leaves a processor to others, and is no sign of overload.
	Large
	// FollowUp continues the actor's last Critical, Light, Bulk or Large work, and is treated as that was.
	FollowUp
)

// Target is the address of an actor.
type Target interface {
	// Post sends m to the actor. An error (ErrMailboxFull, ErrStopped) means that m was not accepted and will not be
	// answered; it still belongs to the caller.
	Post(m Message) error
}
