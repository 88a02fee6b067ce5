package serve

import (
	"fmt"
	"net"
	"time"

	"github.com/rs/zerolog"
)

// States that systemd expects from a service of Type=notify.
const (
	stateReady    = "READY=1"
	stateStopping = "STOPPING=1"
)

// supervisor is told about the node's state if the variable NOTIFY_SOCKET names its socket, as systemd does.
type supervisor struct {
	socket string // "" for none
	log    zerolog.Logger
}

func newSupervisor(lookup func(string) (string, bool), log zerolog.Logger) supervisor {
	socket, _ := lookup("NOTIFY_SOCKET")
	return supervisor{socket: socket, log: log}
}

// notify reports a state. A failure is only logged: the node can serve without a supervisor.
func (s supervisor) notify(state string) {
	if s.socket == "" {
		return
	}
	if err := send(s.socket, state); err != nil {
		s.log.Warn().Err(err).Str("state", state).Msg("can't notify the service manager at NOTIFY_SOCKET")
	}
}

// extendTimeout keeps systemd from killing a node whose replicas need longer to close than the unit allows.
func (s supervisor) extendTimeout(needed time.Duration) {
	const finalSync = 10 * time.Second
	s.notify(fmt.Sprint("EXTEND_TIMEOUT_USEC=", (needed + finalSync).Microseconds()))
}

// send sends a datagram to a Unix socket. A name that begins with @ is in Linux's abstract namespace.
func send(socket, text string) error {
	conn, err := net.Dial("unixgram", socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := conn.Write([]byte(text)); err != nil {
		return fmt.Errorf("writing to %s: %w", socket, err)
	}
	return nil
}
