package conn

import (
	"crypto/tls"
	"encoding/binary"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/actors/network/tlswrite"
	"github.com/troupe/troupe/actors/network/unverified"
	"github.com/troupe/troupe/gateway/auth"
)

// Listener says how clients of a listener are served.
type Listener struct {
	// Name is the name under which nodes register their advertised addresses for the listener.
	Name string
	// TLS encrypts the connections; nil for none.
	TLS *tls.Config
	// Certificate logs in a client that sent a certificate. If nil, certificates are not logins.
	Certificate func(certificates.Chains) (auth.Session, error)
	// Trusts reports whether a client's certificate still has a trusted CA. It must be set if TLS verifies the certificates of clients.
	Trusts func(certificates.Chains) bool
	// Login is set if clients have to log in with SASL. Until then (Connection.Verified) they are bounded as Logins says.
	Login bool
}

// Logins bounds the connections that have neither finished their TLS handshake nor logged in. They hold little memory, and
// none of the budgets.
type Logins struct {
	// Timeout is how long a login may take.
	Timeout time.Duration
	// MaxBytes returns the maximum size of a frame on a listener.
	MaxBytes func(listener string) int
	// Connections holds these connections.
	Connections *unverified.Set
}

// makeRoom closes a connection that has not logged in, for a new one. It returns false if there is none.
func (l *Logins) makeRoom() bool { return l.Connections != nil && l.Connections.CloseOne() }

// initialLoginBuffer is the buffer that a frame gets before a client has logged in. It grows as bytes arrive.
const initialLoginBuffer = 1 << 10

// beginLogin records that the connection is new, if its listener needs TLS or a login.
func (c *Connection) beginLogin() {
	if c.listener.TLS == nil && !c.listener.Login {
		return
	}
	c.loginBegan.Store(c.server.Clock.Now().UnixNano())
	socket := c.socket
	if encrypted, ok := socket.(*tls.Conn); ok {
		socket = encrypted.NetConn() // closes without a last message to the client
	}
	c.waiting = c.server.Logins.Connections.Add(remoteIP(socket), func() {
		c.server.metrics.refused.Inc()
		c.server.limited.Warn("closing the connection that has waited longest without authenticating: there are too many",
			remoteIP(socket).String(), "").Stringer("client", socket.RemoteAddr()).Str("listener", c.listener.Name).Send()
		_ = socket.Close()
		go c.close() // ends a login that waits for its turn; the server's lock is held here
	})
}

// Verified records that the client has logged in.
func (c *Connection) Verified() {
	if c.waiting != nil {
		c.loginBegan.Store(0)
		c.server.Logins.Connections.Remove(c.waiting)
	}
}

// isVerified reports whether the client has logged in, or need not.
func (c *Connection) isVerified() bool { return c.loginBegan.Load() == 0 }

// loginExpired reports whether the client has taken too long to log in.
func (c *Connection) loginExpired(now time.Time) bool {
	began := c.loginBegan.Load()
	return began != 0 && now.UnixNano()-began > int64(c.server.Logins.Timeout)
}

// shakeHands finishes the TLS handshake, if the listener has TLS. A client that sends a certificate, and that need not log
// in with SASL, is the principal of the certificate.
func (c *Connection) shakeHands() error {
	socket, ok := c.socket.(*tls.Conn)
	if !ok {
		return nil
	}
	if err := socket.Handshake(); err != nil {
		return &frameError{"the TLS handshake failed: " + err.Error()}
	}
	c.recordActivity()
	chains := certificates.Chains(socket.ConnectionState().VerifiedChains)
	if len(chains) > 0 {
		c.chains.Store(&chains)
	}
	if c.LostCA() {
		return &frameError{"the CA of the client's certificate was removed during the TLS handshake"}
	}
	if c.listener.Login {
		return nil
	}
	if len(chains) > 0 && c.listener.Certificate != nil {
		session, err := c.listener.Certificate(chains)
		if err != nil {
			return &frameError{"the client's certificate does not authenticate it: " + err.Error()}
		}
		c.SetSession(session)
	}
	c.Verified()
	return nil
}

// LostCA reports whether all CAs of the client's certificate were removed. That also matters where SASL names the principal.
func (c *Connection) LostCA() bool {
	chains := c.chains.Load()
	return chains != nil && !c.listener.Trusts(*chains)
}

// encrypt returns the socket with the listener's TLS.
func (l Listener) encrypt(socket net.Conn) net.Conn {
	if l.TLS == nil {
		return socket
	}
	return tls.Server(tlswrite.Socket(socket), l.TLS)
}

// maxFrameSize returns the maximum size of the next frame.
func (c *Connection) maxFrameSize() (limit int, config string) {
	if !c.isVerified() {
		return min(c.server.MaxRequestBytes, c.server.Logins.MaxBytes(c.listener.Name)), "sasl.server.max.receive.size"
	}
	return c.server.MaxRequestBytes, "socket.request.max.bytes"
}

// maxSkippedBytes is the largest SaslAuthenticate request that gets an error for its size. A larger one closes the connection.
const maxSkippedBytes = 1 << 20

// skipOversizedLogin discards a SaslAuthenticate request whose size was rejected, and returns one without a message in its place, so
// that the client can be told why. For any other frame it returns the rejection.
func (c *Connection) skipOversizedLogin(size int, rejection error) (*Frame, error) {
	if c.isVerified() || c.raw != nil || size < minHeader || size > maxSkippedBytes {
		return nil, rejection
	}
	head, err := c.reader.Peek(minHeader)
	if err != nil || kmsg.Key(binary.BigEndian.Uint16(head)) != kmsg.SASLAuthenticate {
		return nil, rejection
	}
	empty := &kmsg.SASLAuthenticateRequest{Version: int16(binary.BigEndian.Uint16(head[2:]))}
	encoded := new(kmsg.RequestFormatter).AppendRequest(nil, empty, int32(binary.BigEndian.Uint32(head[4:])))[4:]
	if _, err := c.reader.Discard(size); err != nil {
		return nil, rejection
	}
	f := &Frame{Skipped: size, buf: getBuffer(len(encoded))}
	copy(f.buf.b, encoded)
	f.references.Store(1)
	return f, nil
}

// ReceiveRaw has the next frame handled by an API although it has no header. Its answer has none either. The first version
// of SaslHandshake needs that.
func (c *Connection) ReceiveRaw(api *API) { c.raw = api }

// expectation says what clients of the listener must speak, for the log.
func (l Listener) expectation() string {
	if l.TLS == nil {
		return "without TLS"
	}
	return "with TLS"
}
