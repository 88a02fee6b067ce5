package txn

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

func TestAbortThatNamesAStartEndsNoOtherTransaction(t *testing.T) {
	s, _ := holdRegistrations(t)
	x := s.core.transactions["x"]
	s.ask("earlier", &msg.AbortTransaction{TransactionalID: "x", Started: x.started.Add(-time.Millisecond)})
	if x.status != ongoing {
		t.Fatalf("after the abort of an earlier transaction: got %s, want Ongoing", x.status)
	}
	s.ask("open", &msg.AbortTransaction{TransactionalID: "x", Started: x.started.UTC()})
	s.run()
	for _, want := range []string{"earlier: INVALID_TXN_STATE", "open: ok"} {
		if got := s.out.String(); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
