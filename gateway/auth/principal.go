package auth

import (
	"errors"
	"fmt"
	"hash/maphash"
	"net/netip"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// Principal is an identity that rules are about. In Kafka's notation it is TYPE:NAME.
type Principal struct {
	Type, Name string
}

// Anonymous is the principal of clients that have not logged in.
var Anonymous = Principal{"User", "ANONYMOUS"}

// User returns the principal of a user.
func User(name string) Principal { return Principal{"User", name} }

// CheckUserName returns an error for a name that no new user may have. Stored users may have any.
func CheckUserName(name string) error {
	switch {
	case name == "*":
		return errors.New(`invalid user name "*": in ACLs it stands for all users, so choose another one`)
	case name == Anonymous.Name:
		return fmt.Errorf("invalid user name %q: it stands for clients that have not logged in, so choose another one", name)
	case name != strings.TrimSpace(name):
		return fmt.Errorf("invalid user name %.100q: remove the space at its beginning or end", name)
	}
	return nil
}

// ParsePrincipal parses TYPE:NAME.
func ParsePrincipal(text string) (Principal, error) {
	kind, name, ok := strings.Cut(text, ":")
	if !ok || kind == "" || name == "" {
		return Principal{}, fmt.Errorf("principal %q: want TYPE:NAME, such as User:ann", text)
	}
	return Principal{kind, name}, nil
}

func (p Principal) String() string { return p.Type + ":" + p.Name }

// Client is who sends a request. It is passed by pointer and never changes, so that decisions can be cached by connection.
type Client struct {
	Principal Principal
	// Address is the address of the client's socket. It is not valid for clients inside the node.
	Address netip.Addr
	// ID is Kafka's client id, "" if there is none.
	ID string
	// UserAgent is the beginning of that header of an HTTP client.
	UserAgent string
	// Mechanism and TokenID are those of the client's Session. Without one, Mechanism is "", or marks a guest or a link.
	Mechanism, TokenID string
	// Groups are those of the client's Session. Whatever acts for the client later or elsewhere must keep them, or it escapes their DENYs.
	Groups Groups
	// Reader tells apart the consumers that take turns at a quota, where the connection does not. It is 0 unless AsReader has set it.
	Reader uint64
	// Connection is how the client waits for the response to a change. If it is nil, the client counts as waiting.
	Connection Connection `json:"-"`
}

var readerSeed = maphash.MakeSeed()

// AsReader returns a copy of the client for the consumer with these names. It returns nil for nil.
func (c *Client) AsReader(kind, name string) *Client {
	if c == nil {
		return nil
	}
	named := *c
	named.Reader = maphash.Comparable(readerSeed, [2]string{kind, name}) | 1
	return &named
}

// AskKafka wraps a frame of Kafka's protocol for another node, which authorizes it as the client's own.
func (c *Client) AskKafka(request []byte) *msg.AskKafka {
	q := &msg.AskKafka{Principal: c.Principal.String(), Mechanism: c.Mechanism, TokenID: c.TokenID, Groups: c.Groups.Encode(),
		Request: request}
	if c.Address.IsValid() {
		q.Address = c.Address.String()
	}
	return q
}

// PrincipalOf returns whose share of a limit a client uses. A nil client uses that of Anonymous.
func PrincipalOf(c *Client) Principal {
	if c == nil {
		return Anonymous
	}
	return c.Principal
}
