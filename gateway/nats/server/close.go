package server

import (
	"net"
	"time"
)

// closeGrace is how long a server that closes lets its clients read what is queued for them. The NATS server itself waits for as long as
// they keep reading, which can take a minute.
const closeGrace = time.Second

// closeWithinGrace calls shutDown, and closes the sockets of the clients that it still waits for after closeGrace.
func (p *pace) closeWithinGrace(shutDown func()) {
	timer := p.clock.AfterFunc(closeGrace, func() { closeAll(p.usages.sockets()) })
	defer timer.Stop()
	shutDown()
	if p.stop.disconnecting.Load() {
		p.stop.timer.Stop()
		closeAll(p.stop.halfClosed)
	}
}

func closeAll(sockets []net.Conn) {
	for _, s := range sockets {
		_ = s.Close() // the server notices it, and closes the connection
	}
}
