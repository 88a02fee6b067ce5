package protocol

import (
	"bytes"
	"time"
)

// MaxPayload is the maximum size of a message, headers included, that the node's NATS server accepts.
const MaxPayload = 1 << 20

// A node tells a partition's leader whose message it passes on in the reply subject, since the largest messages have no room for
// another header. Clients never see these subjects.
//
//	<RelayInbox><process>.<account>.by-<principal>          the publisher's inbox; as a reply subject, the client wants no response
//	<RelayInbox><process>.<account>.by-<principal>.<reply>  the response goes to the client's subject <reply>
//	<RelayInbox><process>.<account>.by-<principal>.pause    from the leader: stop reading the account's connections
//	<RelayInbox><process>.<account>.by-<principal>.resume   from the leader: continue
const (
	// RelayInbox begins the subjects on which a node receives what it passes on to clients that have logged in.
	RelayInbox = "_INBOX.login-"
	// PublisherToken begins the token with a hash of the principal. It selects a share, and never grants access.
	PublisherToken = "by-"
	// Pause and Resume have the leader's node id as their payload.
	Pause, Resume = "pause", "resume"
	// PauseLease is how long a pause lasts unless the leader repeats it.
	PauseLease = 3 * time.Second
)

// CutPublisher returns the publisher's inbox that begins a reply subject, and the principal's hash in it, or else nil.
func CutPublisher(reply []byte) (inbox, principal []byte) {
	rest, relayed := bytes.CutPrefix(reply, []byte(RelayInbox))
	if !relayed {
		return nil, nil
	}
	for range 2 {
		rest = rest[bytes.IndexByte(rest, '.')+1:]
	}
	rest, named := bytes.CutPrefix(rest, []byte(PublisherToken))
	if !named {
		return nil, nil
	}
	principal, _, _ = bytes.Cut(rest, []byte("."))
	return reply[:len(reply)-len(rest)+len(principal)], principal
}
