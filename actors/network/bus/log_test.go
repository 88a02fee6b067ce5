package bus

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/loglimit"
)

func TestServersWarningsAreLoggedOnceForEachHostAndCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var text strings.Builder
		log := zerolog.New(&text)
		l := &serverLog{log: log, limited: loglimit.New(log, nil)}
		for n := range 100 {
			l.Errorf("%s - Permissions Violation", fmt.Sprintf("10.1.0.%d:4000 - cid:%d", n, n)) // clients crowd out no line about a route
		}
		for n := range 30 {
			for _, host := range []string{"10.0.0.1", "10.0.0.2", "[fd00::1]"} {
				l.Errorf(fmt.Sprintf("%s:%d - rid:%d - ", host, 4000+n, n)+"TLS route handshake error: %v", "EOF")
			}
			l.Warnf("Temporary %s Accept Error(%v), sleeping %dms", "Route", "too many open files", n)
		}
		for part, want := range map[string]int{"handshake error: EOF": 3, "too many open files": 1} {
			if got := strings.Count(text.String(), part); got != want {
				t.Errorf("got %d lines with %q, want %d", got, part, want)
			}
		}
	})
}
