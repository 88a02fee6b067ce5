package serve

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/rs/zerolog"
)

// A terminal emulator may send SIGHUP before it closes the terminal, so the terminal is checked for a while after the signal.
const (
	terminalChecks        = 50
	terminalCheckInterval = 100 * time.Millisecond
)

var errTerminalGone = errors.New("the terminal was closed")

// onHangup calls f after each SIGHUP until ctx ends. The signal stays harmless after that, since a closing terminal and its shell each
// send one. A signal that is ignored, as under nohup, stays so.
func onHangup(ctx context.Context, f func()) {
	if signal.Ignored(syscall.SIGHUP) {
		return
	}
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	go func() {
		for {
			select {
			case <-hangups:
				f()
			case <-ctx.Done():
				return
			}
		}
	}()
}

// surviveHangups keeps SIGHUP from killing the process. The context ends if the signal comes with the loss of the controlling terminal.
func surviveHangups(ctx context.Context) (_ context.Context, release func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	hadTerminal := tryTerminal() == nil
	onHangup(ctx, func() {
		for i := 0; hadTerminal && i < terminalChecks; i++ {
			if err := tryTerminal(); errors.Is(err, syscall.ENXIO) || errors.Is(err, syscall.EIO) {
				cancel(errTerminalGone)
				return
			}
			time.Sleep(terminalCheckInterval)
		}
	})
	return ctx, func() { cancel(nil) }
}

// tryTerminal opens and closes the controlling terminal.
func tryTerminal() error {
	fd, err := syscall.Open("/dev/tty", syscall.O_RDONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	return syscall.Close(fd)
}

// rereadOnHangup makes SIGHUP reread the files that a node watches anyway, so the signal changes nothing that would not change by itself.
func rereadOnHangup(ctx context.Context, reread func(), log zerolog.Logger) {
	onHangup(ctx, func() {
		log.Info().Msg("got SIGHUP: rereading the certificates, if any; changes to the config file need a restart")
		reread()
	})
}
