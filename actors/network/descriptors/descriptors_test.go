package descriptors

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// fill takes all that a protocol can have, and returns how many that were.
func fill(s *Share) (n int) {
	for _, err := s.Take(); err == nil; _, err = s.Take() {
		n++
	}
	return n
}

func TestEachProtocolGetsItsPartInAnyOrder(t *testing.T) {
	for order, want := range map[string]string{"KNH": "[320 136 16]", "NKH": "[136 320 16]", "HKN": "[376 64 32]", "KHN": "[320 120 32]"} {
		b := New(512)
		var got []int
		for _, protocol := range order {
			got = append(got, fill(map[rune]*Share{'K': b.Kafka, 'N': b.NATS, 'H': b.HTTP}[protocol]))
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, want %s", order, got, want)
		}
	}
}

func TestHTTPLeavesRoomBesideTheConnectionsThatExist(t *testing.T) {
	b := New(512)
	for range 200 {
		b.Kafka.Overdraw()
	}
	fill(b.HTTP)
	if got := fill(b.Kafka); got != 64 {
		t.Errorf("got %d more Kafka connections, want 64", got)
	}
}

func TestConnectionsNeverExceedThePoolAndKeepTheirReserves(t *testing.T) {
	r, b := rand.New(rand.NewPCG(1, 1)), New(512)
	shares, releases := []*Share{b.Kafka, b.NATS, b.HTTP}, make([][]func(), 3)
	for range 2000 {
		i, takes := r.IntN(3), r.IntN(3) > 0
		for range r.IntN(200) {
			if held := releases[i]; !takes && len(held) > 0 {
				held[0]()
				held[0]()
				releases[i] = held[1:]
			} else if release, err := shares[i].Take(); err == nil {
				releases[i] = append(held, release)
			}
		}
		kafka, nats, http := b.Kafka.Used(), b.NATS.Used(), b.HTTP.Used()
		if kafka+nats+http > 472 || shares[i].Used() != len(releases[i]) {
			t.Fatalf("got %d, %d and %d connections, want at most 472, of which %d for %s",
				kafka, nats, http, len(releases[i]), shares[i].name)
		}
		if kafka, nats, http = b.Kafka.Limit(), b.NATS.Limit(), b.HTTP.Limit(); kafka < 64 || nats < 32 || http < 16 {
			t.Fatalf("got limits %d, %d and %d, want at least 64, 32 and 16", kafka, nats, http)
		}
	}
}

func TestErrorNamesTheLimitAndWhoHasTheDescriptors(t *testing.T) {
	b := New(512)
	fill(b.HTTP)
	fill(b.NATS)
	want := "limit of open files allows 32 NATS connections: its logs leave 512 file descriptors, and it has 0 Kafka, 32 NATS and 376 HTTP"
	if _, got := b.NATS.Take(); got == nil || !strings.Contains(got.Error(), want) {
		t.Errorf("got %v, want %s", got, want)
	}
}
