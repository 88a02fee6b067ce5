package access

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// The server lists the subscriptions of a client with its lock, and holds that lock while the client leaves.
func TestClientsCanLeaveWhileSubscriptionsAreListed(t *testing.T) {
	acc := annsAccount(t)
	listed, _, err := acc.api.tailSubscribers(metadatatest.New(t).Image(), func(f func(account, subject string)) error {
		if !acc.api.mu.TryLock() {
			t.Fatal("got the lock that leave needs held, want it free")
		}
		acc.api.mu.Unlock()
		f(acc.name, protocol.TailSubject("t"))
		return nil
	})
	if err != nil || !listed.wanted[tailName{topic: "t"}][acc] {
		t.Errorf("got %v, %v, want ann's tail of t", listed.wanted, err)
	}
}

// An ACL can be added between the decision about a tail and the error that reports it.
func TestDeniedTailGetsItsErrorAlthoughItIsAllowedByNow(t *testing.T) {
	acc := annsAccount(t)
	conn, sent := pipe(t)
	acc.conn, acc.api.tails.topics = conn, map[tailName]*tail{}
	acc.api.serveTail(tailName{topic: "t"}, map[*account]bool{acc: false})
	if got, want := <-sent, "reading t: User:ann may not do this"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
