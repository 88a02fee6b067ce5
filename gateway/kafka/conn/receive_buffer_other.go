//go:build !linux

package conn

// lockReceiveBuffer does nothing, since only Linux can resume the autotuning of a buffer.
func (c *Connection) lockReceiveBuffer(bool) {}
