package quota

import (
	"net/netip"
	"strconv"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
)

func set(t testing.TB, q *Quotas, image *metadata.Image, quotas ...metadata.QuotaSet) *metadata.Image {
	t.Helper()
	next := metadatatest.From(t, image)
	for _, r := range quotas {
		next.Apply(r)
	}
	q.Apply(next.Image())
	return next.Image()
}

func produce(user, client string, rate float64) metadata.QuotaSet {
	part := func(name string) *string {
		switch name {
		case "-":
			return nil
		case "default":
			name = ""
		}
		return &name
	}
	return metadata.QuotaSet{Entity: msg.QuotaEntity{User: part(user), ClientID: part(client)}, Key: msg.ProducerByteRate, Value: rate}
}

// The most specific quota applies, in Kafka's order. They are removed one by one here.
func TestMostSpecificQuotaApplies(t *testing.T) {
	levels := []metadata.QuotaSet{
		produce("ann", "app", 1), produce("ann", "default", 2), produce("ann", "-", 3), produce("default", "app", 4),
		produce("default", "default", 5), produce("default", "-", 6), produce("-", "app", 7), produce("-", "default", 8),
	}
	ann := &auth.Client{Principal: auth.User("ann"), ID: "app"}
	for i := range levels {
		q := New(clock.NewVirtual(time.Unix(0, 0)), nil)
		set(t, q, metadata.Empty(), levels[i:]...)
		if got := q.AtOnce(ann, Produced, 1000); got != 10*(i+1) {
			t.Errorf("from level %d on: %d bytes at once, want %d", i+1, got, 10*(i+1))
		}
	}
	q := New(clock.NewVirtual(time.Unix(0, 0)), nil)
	set(t, q, metadata.Empty(), levels...)
	if got := q.AtOnce(&auth.Client{Principal: auth.User("ann")}, Produced, 1000); got != 30 {
		t.Errorf("without a client id: %d bytes at once, want 30", got)
	}
}

func TestClientPausesUntilItsAverageIsWithinTheQuota(t *testing.T) {
	now := clock.NewVirtual(time.Unix(0, 0))
	q := New(now, nil)
	ann, bob := &auth.Client{Principal: auth.User("ann")}, &auth.Client{Principal: auth.User("bob")}
	if got := q.Charge(ann, Produced, 1e12); got != 0 || q.Active() {
		t.Fatalf("pauses %s without a quota", got)
	}
	image := set(t, q, metadata.Empty(), produce("default", "-", 100))
	charge := func(c *auth.Client, bytes float64, want time.Duration) {
		t.Helper()
		if got := q.Charge(c, Produced, bytes); got != want {
			t.Errorf("pauses %s after %v bytes, want %s", got, bytes, want)
		}
	}
	charge(ann, 1000, 0) // ten seconds' worth
	charge(ann, 50, 500*time.Millisecond)
	charge(bob, 100, 0) // has an account of his own
	now.Advance(500 * time.Millisecond)
	charge(ann, 100, time.Second)
	now.Advance(time.Minute)
	charge(ann, 1200, 2*time.Second)
	set(t, q, image, produce("ann", "-", 1e6)) // in force at once
	charge(ann, 1e6, 3*time.Second)
	charge(ann, 1e30, time.Hour)
}

// A request for more partitions is carried out as a whole, and the next one refused until the account is balanced.
func TestReservationIsRefusedWhileAccountIsOverdrawn(t *testing.T) {
	now := clock.NewVirtual(time.Unix(0, 0))
	q := New(now, nil)
	set(t, q, metadata.Empty(), metadata.QuotaSet{Entity: msg.QuotaEntity{User: new("ann")}, Key: msg.ControllerMutationRate, Value: 1})
	ann := &auth.Client{Principal: auth.User("ann")}
	for i, want := range []time.Duration{0, 9 * time.Second, 9 * time.Second} {
		if got := q.Reserve(ann, Mutations, 20); got != want {
			t.Errorf("request %d: again in %s, want %s", i, got, want)
		}
	}
	if now.Advance(9 * time.Second); q.Reserve(ann, Mutations, 1) != 0 {
		t.Error("refused when the account was balanced")
	}
}

func TestConnectionsAreLimitedByAddress(t *testing.T) {
	now := clock.NewVirtual(time.Unix(0, 0))
	q := New(now, map[string]string{"quota.window.num": "3"})
	set(t, q, metadata.Empty(), metadata.QuotaSet{Entity: msg.QuotaEntity{IP: new("")}, Key: msg.ConnectionCreationRate, Value: 1})
	near, far := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	allowed := 0
	for range 10 {
		if q.AllowConnection(near) {
			allowed++
		}
	}
	if allowed != 3 || !q.AllowConnection(far) {
		t.Errorf("%d of ten connections were allowed, want 3; and those of another address", allowed)
	}
}

// Clients choose their ids, so the accounts must not grow forever.
func TestUnusedAccountsAreForgotten(t *testing.T) {
	now := clock.NewVirtual(time.Unix(0, 0))
	q := New(now, nil)
	set(t, q, metadata.Empty(), produce("-", "default", 100))
	for i := range 50_000 {
		if i%1000 == 0 {
			now.Advance(time.Minute)
		}
		q.Charge(&auth.Client{ID: strconv.Itoa(i)}, Produced, 1)
	}
	if got := len(q.accounts.usedUp); got > 3*minSweep {
		t.Errorf("%d accounts are kept, want at most %d", got, 3*minSweep)
	}
}

func BenchmarkChargeWithoutQuotas(b *testing.B) {
	q := New(clock.NewVirtual(time.Unix(0, 0)), nil)
	for b.Loop() {
		q.Charge(nil, Produced, 1)
	}
}
