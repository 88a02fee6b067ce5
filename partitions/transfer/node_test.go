//troupe:norace

package transfer

import (
	"testing"
	"time"

	"golang.org/x/time/rate"
)

func TestTransferRateChangesDuringFileTransfer(t *testing.T) {
	f := &Node{limit: rate.NewLimiter(rate.Inf, pieceBytes)}
	now := time.Now()
	if got := f.Reserve(now, pieceBytes); got != 0 {
		t.Errorf("without a rate, a piece waits %v", got)
	}
	f.SetRate(pieceBytes)
	f.Reserve(now, pieceBytes) // the first second's
	if got := f.Reserve(now, pieceBytes); got < time.Second/2 {
		t.Errorf("at a piece a second, the second one waits %v", got)
	}
	f.SetRate(0)
	if got := f.Reserve(now, pieceBytes); got != 0 {
		t.Errorf("without a rate again, a piece waits %v", got)
	}
}
