package bus

import (
	"net"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
)

// newcomer is a connection of the node itself that has not sent CONNECT yet.
type newcomer struct {
	server.ClientAuthentication
	registered *server.User
}

func (*newcomer) RemoteAddress() net.Addr       { near, _ := net.Pipe(); return near.RemoteAddr() }
func (*newcomer) GetOpts() *server.ClientOpts   { return &server.ClientOpts{} }
func (c *newcomer) RegisterUser(u *server.User) { c.registered = u }

// The server asks again for all connections when a node joins. That must not interfere with a login at the same moment.
func TestConnectionGetsNoAccountBeforeItLogsIn(t *testing.T) {
	d := &authenticator{accounts: func(name string) (*server.Account, error) { return server.NewAccount(name), nil }}
	c := &newcomer{}
	if !d.Check(c) {
		t.Error("the connection was refused, want that it can log in")
	}
	if c.registered != nil {
		t.Errorf("got the account %s, want none", c.registered.Account.Name)
	}
}
