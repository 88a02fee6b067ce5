package conn

import "github.com/troupe/troupe/gateway/auth"

// Client returns who sent the request. Its pointer stays the same for all requests of a connection with the same client
// id, until the client logs in again.
func (c *Call) Client() *auth.Client { return c.conn.clientWithID(c.ClientID) }

// SetSession sets who the client is, for all requests that are decoded afterwards.
func (c *Connection) SetSession(s auth.Session) {
	waiter, isPipe := c.socket.(auth.Connection) // the kernel knows nothing of one that was attached
	if !isPipe {
		waiter = c
	}
	c.client.Store(&auth.Client{Principal: s.Principal, Address: remoteIP(c.socket), Mechanism: s.Mechanism, TokenID: s.TokenID,
		Groups: s.Groups, Connection: waiter})
}

func (c *Connection) clientWithID(id string) *auth.Client {
	client := c.client.Load()
	if client.ID == id {
		return client
	}
	changed := *client
	changed.ID = id
	c.client.CompareAndSwap(client, &changed) // a login may have replaced it
	return &changed
}
