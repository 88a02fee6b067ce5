package directories

import (
	"testing"

	"github.com/troupe/troupe/wal"
)

func TestForkIsInTheDirectoryOfItsSource(t *testing.T) {
	m := boot(t, t.TempDir(), "a", "b", "c")
	for _, log := range []string{"0", "1", "2"} {
		m.fill(log, 5)
		l := m.open(log)
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
		offer, err := l.Files().OfferFrom(0, 5, nil)
		if err != nil {
			t.Fatal(err)
		}
		plan := wal.ForkPlan{End: 5, State: func(uint64, uint64) ([]byte, error) { return []byte("state"), nil }}
		if _, _, err := m.Fork("fork-"+log, offer, plan); err != nil {
			t.Fatal(err)
		}
		if got, want := m.at("fork-"+log), m.at(log); got != want {
			t.Errorf("the fork of a log in directory %s is in %s", want, got)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
	m.restart("a", "b", "c")
	defer m.Close()
	for _, log := range []string{"fork-0", "fork-1", "fork-2"} {
		if l := m.open(log); l.NextOffset() != 5 || len(l.Damage()) > 0 {
			t.Errorf("after a restart, %s ends at offset %d with damage %v; want 5 and none", log, l.NextOffset(), l.Damage())
		}
	}
}
