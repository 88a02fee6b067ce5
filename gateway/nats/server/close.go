package server

import "time"

// closeGrace is how long a server that closes lets its clients read what is queued for them. The NATS server itself waits for as long as
// they keep reading, which can take a minute.
const closeGrace = time.Second

// closeWithinGrace calls shutDown, and closes the sockets of the clients that it still waits for after closeGrace.
func (p *pace) closeWithinGrace(shutDown func()) {
	timer := p.clock.AfterFunc(closeGrace, func() {
		for _, u := range p.usages.all.Range {
			_ = u.(*usage).socket.Close() // the server notices it, and closes the connection
		}
	})
	defer timer.Stop()
	shutDown()
}
