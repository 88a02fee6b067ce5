package client

import (
	"context"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// slowSeed responds with err after some time.
type slowSeed struct {
	after time.Duration
	err   error
}

func (s slowSeed) Request(ctx context.Context, _ kmsg.Request) (kmsg.Response, error) {
	select {
	case <-time.After(s.after):
		return nil, s.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func TestOnlySuccessOrRejectedCredentialsEndTheWaitForASilentAddress(t *testing.T) {
	rejects, silent := slowSeed{err: kerr.SaslAuthenticationFailed}, slowSeed{after: time.Minute, err: syscall.ETIMEDOUT}
	for name, c := range map[string]struct {
		seeds []slowSeed
		want  time.Duration
	}{
		"accepted":                 {[]slowSeed{{}, silent}, seedGrace},
		"rejected":                 {[]slowSeed{rejects, silent}, rejectedGrace},
		"rejected, then accepted":  {[]slowSeed{rejects, {after: time.Second}, silent}, time.Second + seedGrace},
		"reset by a stopping node": {[]slowSeed{{err: syscall.ECONNRESET}, silent}, silent.after},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			probe(t.Context(), c.seeds)
			if got := time.Since(began); got != c.want {
				t.Errorf("%s: got a wait of %v, want %v", name, got, c.want)
			}
		})
	}
}
