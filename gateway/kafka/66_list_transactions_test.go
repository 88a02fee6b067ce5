package kafka

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestPatternOfTransactionalIDsIsLimited(t *testing.T) {
	for text, accepted := range map[string]bool{
		"orders-.*": true, strings.Repeat("orders-1234|", 1000): true, `[\p{L}\p{N}]{1,255}`: true,
		strings.Repeat(`\pL`, 24_000): false, strings.Repeat("x{1000}", 1000): false,
	} {
		req := kmsg.NewPtrListTransactionsRequest()
		req.TransactionalIDPattern = &text
		if _, err := transactionFilter(req, time.Time{}); (err == nil) != accepted {
			t.Errorf("%.30q: got %v, want accepted %v", text, err, accepted)
		}
	}
}
