package catalog

import (
	"cmp"
	"slices"
)

// ordered has versions by their subject, the oldest first. Readers keep these lists without a lock, so no element is ever overwritten.
// Adding a new version, or removing the oldest, copies nothing.
type ordered map[string][]*Version

func compareNumbers(a, b *Version) int { return cmp.Compare(a.Version, b.Version) }

func (o ordered) add(v *Version) {
	all := o[v.Subject]
	i, _ := slices.BinarySearchFunc(all, v, compareNumbers)
	if i < len(all) {
		all = slices.Clip(all) // so that Insert copies them
	}
	o[v.Subject] = slices.Insert(all, i, v)
}

func (o ordered) remove(v *Version) {
	all := o[v.Subject]
	switch i, found := slices.BinarySearchFunc(all, v, compareNumbers); {
	case !found:
	case len(all) == 1:
		delete(o, v.Subject)
	case i == 0:
		o[v.Subject] = all[1:]
	default:
		o[v.Subject] = slices.Concat(all[:i], all[i+1:])
	}
}
