package server

import (
	"crypto/tls"
	"errors"
	"fmt"
	stdlog "log"
	"net"
	"net/http"
	"net/netip"
	"sync"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/actors/network/bus/private"
)

// webSocket is the listener for WebSocket clients. The NATS server would open its own listener, which paces nobody and accepts any
// number of connections that send nothing. So that listener is closed at once, and its handler is served here.
type webSocket struct {
	bind string
	tls  *tls.Config // nil for none
	// accepts and wrap are those of its wrappedListener.
	accepts func(netip.Addr) bool
	wrap    func(net.Conn) net.Conn

	listener net.Listener
	http     *http.Server
	served   sync.WaitGroup
}

// maxUpgradeHeader limits the request to upgrade to WebSocket, in bytes.
const maxUpgradeHeader = 16 << 10

// options returns the options with which a server creates the handler that open takes.
func (w *webSocket) options() server.WebsocketOpts {
	return server.WebsocketOpts{
		Host: "127.0.0.1", Port: server.RANDOM_PORT, // closed at once
		NoTLS: w.tls == nil, TLSConfig: w.tls, Compression: true,
	}
}

// open serves the clients of a server that has started. It does nothing without an address.
func (w *webSocket) open(s *server.Server, log zerolog.Logger) error {
	if w.bind == "" {
		return nil
	}
	handler, err := takeWebSocketHandler(s)
	if err != nil {
		return err
	}
	if _, _, err := bus.ListenAddress(w.bind); err != nil {
		return fmt.Errorf("the WebSocket address: %w", err)
	}
	l, err := listen(w.bind, w.accepts, w.wrap)
	if err != nil {
		return fmt.Errorf("opening the WebSocket listener: %w", err)
	}
	w.listener = l
	if w.tls != nil {
		l = tls.NewListener(l, w.tls)
	}
	w.http = &http.Server{Handler: handler, ReadTimeout: loginTimeout, MaxHeaderBytes: maxUpgradeHeader,
		ErrorLog: stdlog.New(handshakeLog{log, loglimit.New(log, nil)}, "", 0)}
	w.http.SetKeepAlivesEnabled(false)
	w.served.Go(func() {
		if err := w.http.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			log.Error().Err(err).Msg("the WebSocket listener failed; it accepts no more clients until the node is restarted")
		}
	})
	return nil
}

// handshakeLog logs failed TLS handshakes, which the HTTP server reports with the client's address. It is rate-limited.
type handshakeLog struct {
	log     zerolog.Logger
	limited *loglimit.Limiter
}

// Write implements io.Writer.
func (l handshakeLog) Write(line []byte) (int, error) {
	bus.LogWarning(l.log, l.limited, "nats: warnings about WebSocket clients", "WebSocket: "+string(line))
	return len(line), nil
}

// takeWebSocketHandler closes a NATS server's own WebSocket listener, and returns its handler.
func takeWebSocketHandler(s *server.Server) (http.Handler, error) {
	own := *private.WebSocket.Of(s)
	if own == nil {
		return nil, errors.New("the NATS server has not opened its WebSocket listener")
	}
	return own.Handler, own.Close()
}

func (w *webSocket) address() string {
	if w.listener == nil {
		return ""
	}
	return w.listener.Addr().String()
}

func (w *webSocket) close() {
	if w.http != nil {
		_ = w.http.Close()
		w.served.Wait()
	} else if w.listener != nil {
		_ = w.listener.Close()
	}
}
