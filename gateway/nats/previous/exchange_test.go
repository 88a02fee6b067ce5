package previous

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// The answer arrives on the goroutine that reads the answers of all requests.
func TestAnswerAfterTheConnectionWasLostHoldsUpNobody(t *testing.T) {
	c := &Client{inbox: "inbox.", o: Options{Clock: clock.NewVirtual(time.UnixMilli(1))}}
	var got []error
	c.exchange(time.Second, func(int, *wire.Message) bool { return true }, func(string) {}, func(err error) { got = append(got, err) })
	c.connectionLost()
	c.receive(&wire.Message{Subject: []byte("inbox.1.0")})
	if len(got) != 1 || !errors.Is(got[0], kerr.NetworkException) {
		t.Errorf("got %v, want only %v", got, kerr.NetworkException)
	}
}
