package remote

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestParseKeyAcceptsOnlyKeysOfUploads(t *testing.T) {
	want := Key{Topic: [16]byte{1, 15: 0xab}, Partition: 7, Term: 3, Sequence: 99, Random: 1<<63 + 5, Part: 2}
	for _, s := range []string{want.String(), want.String() + "-partial12"} {
		if got, ok := ParseKey(s); !ok || got != want {
			t.Errorf("%s: got %+v, %v, want %+v", s, got, ok, want)
		}
	}
	for _, s := range []string{"", "claims/12", want.Prefix(), "x/" + want.String()} {
		if got, ok := ParseKey(s); ok {
			t.Errorf("%q: got %+v, want no key", s, got)
		}
	}
}

//troupe:norace
func TestManifestAgreesWithAListThroughAppendsAndCuts(t *testing.T) {
	b, random := newBucket(t), rand.New(rand.NewPCG(1, 2))
	var want []Object
	for round := range 12 {
		for range 1 + random.IntN(2*pageObjects) {
			o := Object{Key: b.newKey(), Start: b.manifest.End(), End: b.manifest.End() + 3, Size: 10}
			want, b.manifest = append(want, o), b.manifest.Append(o)
		}
		m, err := ReadManifest(b.get, b.commit())
		b.check(err)
		if at := m.Start() + 1 + random.Int64N(m.End()-m.Start()-1); round%2 == 0 {
			b.manifest, err = m.DropBefore(b.get, at)
			want = slices.DeleteFunc(want, func(o Object) bool { return o.End <= at })
		} else {
			b.manifest, err = m.CutAt(b.get, at)
			want = slices.DeleteFunc(want, func(o Object) bool { return o.Start >= at })
			want[len(want)-1].End = at
		}
		b.check(err)
		live := map[string][]byte{}
		for key, err := range Keys(b.get, b.commit()) {
			b.check(err)
			live[key] = b.objects[key]
		}
		b.objects = live // as the garbage collector does
		var got []Object
		for o, err := range b.manifest.Objects(b.get, 0) {
			b.check(err)
			got = append(got, o)
		}
		if m = b.manifest; !slices.Equal(got, want) || m.Bytes() != int64(10*len(want)) || len(live) != 1+len(m.root.Pages)+len(want) {
			t.Fatalf("round %d: got %d objects, %d keys and %+v, want %d objects", round, len(got), len(live), m.summary(), len(want))
		}
	}
}

func TestWriteNoticesADroppedPut(t *testing.T) {
	b := newBucket(t)
	if _, _, err := b.manifest.Write(b.get, func(string, []byte) error { return nil }, b.newKey); !IsLost(err) {
		t.Errorf("got %v, want a missing object", err)
	}
}

func TestVerifyFindsEveryChangedByte(t *testing.T) {
	b := newBucket(t)
	b.fill(2, 2, 5)
	ref := b.commit()
	for key, data := range b.objects {
		for i := range data {
			data[i] ^= 1
			if damage, err := Verify(b.get, ref, 0, 4, func(_, _ int64) {}); err != nil || len(damage) != 1 || damage[0].File != key {
				t.Fatalf("byte %d of %s: got %v, %v, want it reported", i, key, damage, err)
			}
			data[i] ^= 1
		}
	}
}
