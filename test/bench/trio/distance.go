package trio

import (
	"net"
	"sync"
	"time"
)

const (
	// windowBytes is what a connection carries in a round trip and direction, as with Linux's default limits of socket buffers.
	windowBytes = 4 << 20
	packetBytes = 64 << 10
)

// Distance forwards connections with a delay. It loses nothing.
type Distance struct {
	RTT time.Duration
	// Gate stops all traffic while it is locked.
	Gate sync.RWMutex
}

// Forward accepts connections at an address until the process ends.
func (d *Distance) Forward(from, to string) error {
	l, err := net.Listen("tcp", from)
	if err != nil {
		return err
	}
	go func() {
		for near, err := l.Accept(); err == nil; near, err = l.Accept() {
			time.AfterFunc(d.RTT, func() { d.connect(near, to) }) // the handshake
		}
	}()
	return nil
}

func (d *Distance) connect(near net.Conn, to string) {
	far, err := net.Dial("tcp", to)
	if err != nil {
		near.Close()
		return
	}
	go d.carry(far, near)
	go d.carry(near, far)
}

// packet is bytes that were sent at a time.
type packet struct {
	bytes []byte
	sent  time.Time
}

func (d *Distance) carry(to, from net.Conn) {
	packets := make(chan packet, windowBytes/64)
	defer close(packets)
	go func() {
		for p := range packets {
			time.Sleep(time.Until(p.sent.Add(d.RTT / 2)))
			if _, err := to.Write(p.bytes); err != nil {
				from.Close()
			}
		}
		to.Close()
	}()
	var unacknowledged []packet
	for buffer, inFlight := make([]byte, packetBytes), 0; ; {
		for len(unacknowledged) > 0 && (inFlight >= windowBytes || time.Since(unacknowledged[0].sent) >= d.RTT) {
			time.Sleep(time.Until(unacknowledged[0].sent.Add(d.RTT)))
			inFlight, unacknowledged = inFlight-len(unacknowledged[0].bytes), unacknowledged[1:]
		}
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		d.Gate.RLock()
		p := packet{append([]byte(nil), buffer[:n]...), time.Now()}
		d.Gate.RUnlock()
		inFlight, unacknowledged = inFlight+n, append(unacknowledged, p)
		packets <- p
	}
}
