package peerlink

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/actors/network/tlswrite"
)

// Security says which connections between nodes use TLS. The zero value means none.
//
// All of them share one port, as the first byte tells TLS from plain connections. A node dials with TLS first. If the
// other side turns out to have none, and TLS is not required, it dials again without. So the nodes of a running cluster
// can be restarted with certificates one by one.
//
// TLS is mutual: each side presents the certificate of a node, and checks that of the other. These checks follow the
// handshake of TLS, so that a refusal can be sent with its reason, which both sides log.
type Security struct {
	// Certificates are those of this node, nil if it has none.
	Certificates *certificates.Store
	// Required refuses connections without TLS, accepted as well as dialed ones.
	Required bool
}

// connection is a TCP or TLS connection, and the TCP connection below it.
type connection struct {
	net.Conn
	raw net.Conn
}

// Close implements net.Conn. Closing a TLS connection may wait for the other side, so this closes the one below.
func (c connection) Close() error { return c.raw.Close() }

// secured reports whether the connection uses TLS.
func (c *connection) secured() bool { return c.Conn != c.raw }

// tlsHandshake is the first byte of a TLS connection. Plain ones begin with noteMagic.
const tlsHandshake = 0x16

// accept reads the first byte of an accepted connection, and makes the handshake of TLS if the other side has begun one.
// The first note must be read from first. On an error the reason can still be sent to the other side, over c.
func (s *Security) accept(ctx context.Context, raw net.Conn) (c connection, first io.Reader, err error) {
	c = connection{raw, raw}
	begin := make([]byte, 1)
	if _, err := io.ReadFull(raw, begin); err != nil {
		return c, nil, err
	}
	begun := io.MultiReader(bytes.NewReader(begin), raw)
	switch {
	case begin[0] != tlsHandshake && s.Required:
		if _, _, _, err := readNote(begun, 0); errors.Is(err, errProbe) {
			return c, nil, err
		}
		return c, nil, errors.New("this node accepts only other nodes that use TLS: start yours with --tls")
	case begin[0] != tlsHandshake:
		return c, begun, nil
	case s.Certificates == nil:
		return c, nil, errNoCertificates
	}
	secured := tls.Server(tlswrite.Socket(begunConn{raw, begun}), s.Certificates.Nodes())
	if err := secured.HandshakeContext(ctx); err != nil {
		return c, nil, fmt.Errorf("the handshake of TLS failed: %w", err)
	}
	c.Conn = secured
	if err := s.Certificates.CheckNode(secured.ConnectionState()); err != nil {
		return c, nil, err
	}
	return c, secured, nil
}

var errNoCertificates = errors.New("it uses TLS, and this node has no certificates: start this one with --tls")

// begunConn is a connection from which bytes were read already.
type begunConn struct {
	net.Conn
	begun io.Reader
}

func (c begunConn) Read(p []byte) (int, error) { return c.begun.Read(p) }

// connect dials another node, with TLS if both have it.
func (s *Security) connect(ctx context.Context, dial Dial, address string, self msg.NodeID) (connection, error) {
	if dial == nil {
		dial = (&net.Dialer{}).DialContext
	}
	raw, err := dial(ctx, "tcp", address)
	if err != nil || s.Certificates == nil {
		return connection{raw, raw}, err
	}
	secured := tls.Client(tlswrite.Socket(raw), s.Certificates.Nodes())
	err = secured.HandshakeContext(ctx)
	var plain tls.RecordHeaderError
	switch {
	case err == nil:
		c := connection{secured, raw}
		return c, s.checkDialed(c, secured, self)
	case !errors.As(err, &plain):
		_ = raw.Close()
		return connection{}, fmt.Errorf("the handshake of TLS failed: %w", err)
	}
	_ = raw.Close()
	if s.Required {
		return connection{}, &distrustError{errors.New("it does not use TLS, which this node requires: start it with --tls")}
	}
	raw, err = dial(ctx, "tcp", address)
	return connection{raw, raw}, err
}

// checkDialed checks the certificate of a node that was dialed. If it fails, it tells the other side the reason and
// closes the connection.
func (s *Security) checkDialed(c connection, secured *tls.Conn, self msg.NodeID) error {
	err := s.Certificates.CheckNode(secured.ConnectionState())
	if err == nil {
		return nil
	}
	_, _ = c.Write(appendGreeting(nil, refusal, greeting{Identity: Identity{Node: self}, To: msg.NoNode, Refused: err.Error()}))
	_ = c.raw.Close()
	return &distrustError{err}
}

// distrustError is the reason why this node refuses a node that it has dialed.
type distrustError struct{ error }

func (e *distrustError) Unwrap() error { return e.error }

// IsRefusal reports whether err means that one of two nodes refuses the other, for a reason that an operator must remove.
func IsRefusal(err error) bool {
	var distrust *distrustError
	var refused *refusedError
	return errors.As(err, &distrust) || errors.As(err, &refused) && !refused.Soon
}
