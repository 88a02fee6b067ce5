package directories

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/troupe/troupe/wal"
)

func diskWith(path string, free int64, logs ...int64) usage {
	u := usage{path: path, free: free}
	for i, bytes := range logs {
		u.used, u.movable = u.used+bytes, append(u.movable, LogSize{fmt.Sprint(path, i), bytes})
	}
	return u
}

func TestReliefMovesALogOnlyIfThatMakesRoom(t *testing.T) {
	for name, c := range map[string]struct {
		disks []usage
		want  string
	}{
		"an added disk":               {[]usage{diskWith("a", 200, 50, 400, 350), diskWith("b", 1000)}, "a1 to b"},
		"enough room":                 {[]usage{diskWith("a", 400, 300, 300), diskWith("b", 1000)}, ""},
		"one file system":             {[]usage{diskWith("a", 100, 1, 899), diskWith("b", 101)}, ""},
		"one log fills either disk":   {[]usage{diskWith("a", 150, 850), diskWith("b", 1000)}, ""},
		"the other is nearly full":    {[]usage{diskWith("a", 0, 50, 950), diskWith("b", 120, 880)}, ""},
		"other files fill the disk":   {[]usage{diskWith("a", 0, 5), diskWith("b", 500, 500)}, "a0 to b"},
		"the fullest disk goes first": {[]usage{diskWith("a", 200, 400, 400), diskWith("b", 10, 90), diskWith("c", 1000)}, "b0 to c"},
	} {
		got := ""
		if r, found := planRelief(c.disks); found {
			got = r.Log + " to " + r.to.path
		}
		if got != c.want {
			t.Errorf("%s: got the move %q, want %q", name, got, c.want)
		}
	}
}

func TestReliefComesToAnEnd(t *testing.T) {
	for seed := range uint64(500) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var disks []usage
		logs := 0
		for i := range 2 + rng.IntN(4) {
			var sizes []int64
			for range rng.IntN(12) {
				sizes, logs = append(sizes, rng.Int64N(300)), logs+1
			}
			disks = append(disks, diskWith(string(rune('a'+i)), rng.Int64N(1500), sizes...))
		}
		for moves := 0; ; moves++ {
			r, found := planRelief(disks)
			if !found {
				break
			}
			if moves == logs {
				t.Fatalf("seed %d: got more than %d moves, want at most one for each log", seed, moves)
			}
			from, to := &disks[r.from.path[0]-'a'], &disks[r.to.path[0]-'a']
			from.movable = slices.DeleteFunc(from.movable, func(l LogSize) bool { return l == r.LogSize })
			to.movable = append(to.movable, r.LogSize)
			from.used, from.free, to.used, to.free = from.used-r.Bytes, from.free+r.Bytes, to.used+r.Bytes, to.free-r.Bytes
		}
	}
}

func TestBalanceEmptiesAFullDiskButForWhatWasJustPlacedThere(t *testing.T) {
	m := boot(t, t.TempDir(), "a")
	m.fill("placed", 2)
	m.fill("other", 3)
	m.disk.set(func() { m.disk.free = map[string]int{"a": 1, "b": 1000} })
	m.restart("a", "b")
	defer m.Close()
	m.move("placed", "a")
	sizes := func() []LogSize { return []LogSize{{"placed", 200 << 20}, {"other", 100 << 20}} }
	for i, want := range []bool{true, false} {
		got := m.Balance(t.Context(), sizes)
		if got != want {
			t.Errorf("call %d: got moved = %v, want %v", i+1, got, want)
		}
	}
	if got, want := m.at("placed")+" and "+m.at("other"), "a and b"; got != want {
		t.Errorf("the logs are in %s, want %s", got, want)
	}
	m.check("other", 3)
}

func TestLogMovesToTheDiskOnWhichItsLeadersFilesFit(t *testing.T) {
	m := boot(t, t.TempDir(), "a")
	for _, log := range []string{"new", "huge", "placed", "pinned"} {
		m.fill(log, 1)
	}
	m.disk.set(func() { m.disk.free = map[string]int{"c": 1000} })
	m.restart("a", "b", "c")
	defer m.Close()
	m.move("placed", "a")
	for _, c := range []struct {
		log, want string
		bytes     int64
	}{{"new", "c", 50 << 20}, {"huge", "a", 950 << 20}, {"placed", "a", 50 << 20}, {"pinned", "a", 50 << 20}} {
		files := wal.Manifest{Last: 1, Files: []wal.ManifestFile{{First: 1, Last: 1, Bytes: c.bytes}}}
		if _, err := m.Receive(c.log, files); err == nil {
			t.Fatalf("%s: got room on the disk a, want an error", c.log)
		}
		m.running.Wait()
		if got := m.at(c.log); got != c.want {
			t.Errorf("%s: got the disk %s, want %s", c.log, got, c.want)
		}
		m.check(c.log, 1)
	}
}

func TestLogsAreStrandedOnlyOnAFullDiskThatNoOtherCanRelieve(t *testing.T) {
	m := boot(t, t.TempDir(), "a")
	m.fill("large", 1)
	m.restart("a", "b")
	defer m.Close()
	m.fill("elsewhere", 1)
	large := LogSize{"large", 500 << 20}
	sizes := func() []LogSize { return []LogSize{large, {"elsewhere", 1 << 20}} }
	for _, c := range []struct {
		a, b int
		want []LogSize
	}{{1, 500, []LogSize{large}}, {1, 1000, nil}, {110, 500, nil}} {
		m.disk.set(func() { m.disk.free = map[string]int{"a": c.a, "b": c.b} })
		if got := m.Stranded(sizes); !slices.Equal(got, c.want) {
			t.Errorf("with %d and %d MiB free: got %v, want %v", c.a, c.b, got, c.want)
		}
	}
}
