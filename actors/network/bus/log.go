package bus

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/loglimit"
)

// serverLog is the logger of the embedded server. The server's notices are logged at debug level, its errors as
// warnings. A fatal error, on which a standalone server would exit, is stored for failed.
type serverLog struct {
	log zerolog.Logger
	// limited limits the warnings, which clients, strangers and failing routes can cause for ever.
	limited *loglimit.Limiter
	// closed means that there is no client listener, so the server's error about opening one is expected.
	closed bool
	// unlogged are texts of warnings that are dropped.
	unlogged []string

	mu    sync.Mutex
	fatal error
}

var _ server.Logger = (*serverLog)(nil)

// addressInLine matches an IP address with a port.
var addressInLine = lazyregexp.New(`(\d+(\.\d+){3}|\[[^]\s]*:[^]\s]*]):\d+`)

// LogWarning logs a line of a NATS server, unless it repeats one. kind is the text of the line that counts the repeats.
func LogWarning(log zerolog.Logger, limited *loglimit.Limiter, kind, line string) {
	line = strings.TrimSpace(line)
	if limited.Allow(zerolog.WarnLevel, kind, loglimit.Host(addressInLine.FindString(line)), line) {
		log.Warn().Msg("nats: " + line)
	}
}

func (l *serverLog) Noticef(format string, v ...any) { l.line(l.log.Debug(), format, v) }
func (l *serverLog) Debugf(format string, v ...any)  { l.line(l.log.Trace(), format, v) }
func (l *serverLog) Tracef(format string, v ...any)  { l.line(l.log.Trace(), format, v) }
func (l *serverLog) Warnf(format string, v ...any)   { l.warn(format, v) }
func (l *serverLog) Errorf(format string, v ...any)  { l.warn(format, v) }

// Fatalf stores the reason why the server can't start.
func (l *serverLog) Fatalf(format string, v ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed && strings.HasPrefix(format, "Error listening on port") {
		return
	}
	if l.fatal == nil {
		l.fatal = fmt.Errorf(format, v...)
	}
}

func (l *serverLog) startError() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fatal
}

// warn logs a warning. The server's messages about a connection contain its id: cid or wid for a client, rid for a
// route.
func (l *serverLog) warn(format string, v []any) {
	if strings.HasPrefix(format, "Error trying to connect to route") && strings.Contains(fmt.Sprint(v...), `lookup for host ""`) {
		return // noHost
	}
	if strings.HasPrefix(format, "Websocket not configured with TLS") {
		return // the node itself says which of its listeners are open to everyone
	}
	if slices.ContainsFunc(l.unlogged, func(text string) bool { return strings.Contains(format, text) }) {
		return
	}
	kind, line := "nats: warnings about the server or its routes", fmt.Sprintf(format, v...)
	if strings.Contains(line, " - cid:") || strings.Contains(line, " - wid:") {
		kind = "nats: warnings about clients" // which can't crowd out the others
	}
	LogWarning(l.log, l.limited, kind, line)
}

func (l *serverLog) line(event *zerolog.Event, format string, v []any) {
	if event.Enabled() {
		event.Msg("nats: " + strings.TrimSpace(fmt.Sprintf(format, v...)))
	}
}
