package conn

// A call reserves what it expands to from Options.Expansion: first for the decoded request, then for a large answer, then for what
// its handler needs. It holds all of that until its answer is written.

// What a call needs up to these sizes is not reserved. A connection has one call at a time, except for pipelined ones.
const (
	unreservedBytes          = 32 << 10
	unreservedPipelinedBytes = 4 << 10
)

// reserveAhead adds memory to a call whose handler has not begun. It returns false if the connection closes first.
func (c *Call) reserveAhead(bytes int) bool {
	if bytes <= unreservedPipelinedBytes || bytes <= unreservedBytes && !c.api.Pipelined {
		return true
	}
	c.reservedAhead += bytes
	return c.memory.Grow(c.conn.done, bytes)
}

// Reserve changes the memory that the call's handler has to that many bytes, and waits for it if necessary. It returns false if the
// connection closes first. It must be called on the connection's goroutine, before the call is answered.
func (c *Call) Reserve(bytes int) bool {
	more := bytes - c.reservedByHandler
	if more < 0 {
		c.memory.Shrink(c.reservedAhead + bytes)
	} else if more > 0 && !c.memory.TryGrow(more) && !c.waitForMemory(more) {
		return false
	}
	c.reservedByHandler = bytes
	return true
}

// waitForMemory has the answers of earlier calls written meanwhile, as they may hold the memory.
func (c *Call) waitForMemory(bytes int) (granted bool) {
	c.conn.endStep()
	defer c.conn.beginStep()
	return c.memory.Grow(c.conn.done, bytes)
}

// ReleaseFrame releases the frame before the answer, for a call that may wait long. Byte slices of the request must not be used
// afterwards. The memory that was reserved for the request is reduced to keep bytes.
func (c *Call) ReleaseFrame(keep int) {
	if c.frame != nil {
		c.frame.Release()
		c.frame = nil
	}
	if keep < c.reservedAhead {
		c.reservedAhead = keep
		c.memory.Shrink(keep + c.reservedByHandler)
	}
}

// releaseMemory releases the memory that a call holds. It is called when the call's answer is written, or never will
// be.
func (c *Call) releaseMemory() {
	c.ReleaseFrame(0)
	if c.reservedByHandler > 0 {
		c.memory.Release()
	}
}

// holdsMuchMemory reports whether others may have to wait because of the call.
func (c *Call) holdsMuchMemory() bool { return c.reservedAhead+c.reservedByHandler > maxPortionSize }
