package catalog

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestVersionsStayInOrderAndReadersKeepTheirLists(t *testing.T) {
	r, c := rand.New(rand.NewPCG(1, 1)), New()
	var lists, copies [][]*Version
	for range 1000 {
		number := 1 + r.IntN(8)
		c.drop("s", number)
		if r.IntN(2) == 0 {
			c.add(NewVersion(Version{Subject: "s", Version: number, Deleted: r.IntN(4) == 0}))
		}
		all := slices.SortedFunc(maps.Values(c.subjects["s"]), compareNumbers)
		live := slices.DeleteFunc(slices.Clone(all), func(v *Version) bool { return v.Deleted })
		if got := c.Versions("s", false); !slices.Equal(got, live) || !slices.Equal(c.Versions("s", true), all) {
			t.Fatalf("got %v and with deleted ones %v, want %v and %v", got, c.Versions("s", true), live, all)
		}
		want := 1
		if len(all) > 0 {
			want += all[len(all)-1].Version
		}
		if got := c.NextVersion("s"); got != want {
			t.Fatalf("got next version %d, want %d", got, want)
		}
		lists, copies = append(lists, c.Versions("s", false)), append(copies, live)
	}
	for i := range lists {
		if !slices.Equal(lists[i], copies[i]) {
			t.Fatalf("list %d: got %v, want %v as before", i, lists[i], copies[i])
		}
	}
}

func identified(number int, text string) *Version {
	v := NewVersion(Version{Subject: "s", Version: number})
	v.Identify(Exactly, text)
	return v
}

func TestSieveSkipsOnlyVersionsThatAreKnownToDiffer(t *testing.T) {
	const n = 2 * fewVersions
	c, sieve := New(), new(Sieve)
	expect := func(text string, want int) {
		t.Helper()
		if got := sieve.Unlike(c.Versions("s", false), identified(0, text), Exactly); got != want {
			t.Errorf("%s: got %d versions that differ, want %d", text, got, want)
		}
	}
	for i := 1; i <= n; i++ {
		c.add(identified(i, fmt.Sprint("schema ", i)))
	}
	expect("new", n)
	expect("schema 3", 0)
	c.add(NewVersion(Version{Subject: "s", Version: n + 1}))
	c.add(identified(n+2, "last"))
	expect("last", n)
	c.Version("s", n+1).Identify(Exactly, "late")
	expect("late", 0)
	expect("new", n+2)
	c.drop("s", 5)
	c.add(identified(5, "replaced"))
	expect("replaced", 0)
	expect("schema 5", n+2)
}
