package collector

import (
	"cmp"
	"hash/fnv"
	"slices"
)

// listing is a set of objects, in 16 bytes each. Keys with the same hash are all kept if one is, so a collision only spares garbage.
type listing struct {
	objects []listed // ordered by key, after sort
	kept    []bool   // by position
}

// listed has the hashes of an object's key, and of the prefix of its upload.
type listed struct{ key, upload uint64 }

func hash(s string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(s))
	return h.Sum64()
}

func (l *listing) add(key, upload string) {
	l.objects = append(l.objects, listed{hash(key), hash(upload)})
}

// sort ends the additions.
func (l *listing) sort() {
	slices.SortFunc(l.objects, func(a, b listed) int { return cmp.Compare(a.key, b.key) })
	l.kept = make([]bool, len(l.objects))
}

// find returns the first position of a hash.
func (l *listing) find(key uint64) (int, bool) {
	return slices.BinarySearchFunc(l.objects, key, func(o listed, key uint64) int { return cmp.Compare(o.key, key) })
}

// has reports whether a key is in the set. l may be nil.
func (l *listing) has(key string) bool {
	if l == nil {
		return false
	}
	_, found := l.find(hash(key))
	return found
}

func (l *listing) keep(key string) { l.keepHash(hash(key)) }

func (l *listing) keepHash(key uint64) {
	for at, _ := l.find(key); at < len(l.objects) && l.objects[at].key == key; at++ {
		l.kept[at] = true
	}
}

// rest returns the objects that were not kept, and belong to none of the uploads.
func (l *listing) rest(uploads map[uint64]bool) *listing {
	for _, o := range l.objects {
		if uploads[o.upload] {
			l.keepHash(o.key)
		}
	}
	rest := &listing{}
	for at, o := range l.objects {
		if !l.kept[at] {
			rest.objects = append(rest.objects, o)
		}
	}
	return rest
}
