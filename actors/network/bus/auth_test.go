package bus

import (
	"errors"
	"net"
	"reflect"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe/troupe/actors/network/bus/private"
)

// newcomer returns a connection of the node itself that has not sent CONNECT yet.
func newcomer() server.ClientAuthentication {
	subscription := reflect.New(reflect.TypeOf((*server.Sublist).Insert).In(1).Elem()).Interface()
	c := reflect.New(private.Client.Of(subscription).Type().Elem()).Interface()
	*private.Conn.Of(c), _ = net.Pipe()
	return c.(server.ClientAuthentication)
}

// The server asks again for all connections when a node joins. That must not interfere with a login at the same moment.
func TestConnectionGetsNoAccountBeforeItLogsIn(t *testing.T) {
	d := &authenticator{accounts: func(name string) (*server.Account, error) {
		t.Errorf("got the account %s, want none", name)
		return nil, errors.New("no account")
	}}
	if !d.Check(newcomer()) {
		t.Error("the connection was refused, want that it can log in")
	}
}
