//go:build !linux

package conn

// HungUp reports whether the connection is closed. Only on Linux does that include a client's close while a call is handled.
func (c *Connection) HungUp() bool { return c.isClosed() }
