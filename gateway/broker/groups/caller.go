package groups

import (
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
)

// Caller is a client that sends requests.
type Caller struct {
	Client *auth.Client
	// Unchecked means that the client did not have to authenticate, and may do everything. Client only selects its quotas and shares.
	Unchecked bool
	// ID tells the clients of one principal apart. A session serves only the principal and the ID that opened it.
	ID string
	// Revoked reports whether the client is gone and its credentials are no longer valid. It may be nil.
	Revoked func() bool
	// Listens reports whether the client still waits for responses at an address, which is given without ID. It may be nil.
	Listens func(address string) bool
	// Congested is Output.Congested for what is queued for this client alone. It may be nil.
	Congested func() bool
}

// Output takes the responses to a client's requests. It is safe for concurrent use, and does not block. An address is the Reply of a
// request, or the Deliver of a push; nothing is sent to an empty one.
type Output interface {
	// Respond sends a *model.Status, *model.OffsetsAnswer or *model.Description, which is valid only during the call. kind is
	// model.StatusEnd or StatusIdle, and err the body's own error.
	Respond(to, kind string, body any, err *model.Error)
	// Refuse rejects a request.
	Refuse(to string, err error)
	// Congested reports whether so much is queued for sending that sessions must not read more.
	Congested() bool
	// NewSender returns what one session sends its records with.
	NewSender() Sender
}

// Sender takes the deliveries of one session. They keep their order with what the session passes to its Output.
type Sender interface {
	// Send sends a delivery, whose bytes are valid only during the call, and returns how many bytes to charge. Only if paced is set, it
	// may wait until earlier ones have arrived.
	Send(d member.Deliver, paced bool) (bytes int)
}

func (from *Caller) principal() auth.Principal { return from.Client.Principal }

// checked returns the client to authorize, or nil.
func (from *Caller) checked() *auth.Client {
	if from.Unchecked {
		return nil
	}
	return from.Client
}

// host returns the client's host as shown in group descriptions. The client id stands in for an unknown address.
func (from *Caller) host() string {
	if !from.Client.Address.IsValid() {
		return "/" + from.Client.ID
	}
	return "/" + from.Client.Address.String()
}

// serves reports whether the session belongs to this client. A member whose client authenticates as somebody else, or has another ID,
// gets a new session.
func (s *session) serves(from *Caller) bool {
	return s.from.ID == from.ID && s.from.principal() == from.principal() && s.from.Unchecked == from.Unchecked
}
