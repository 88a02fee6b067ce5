package remote

import (
	"fmt"

	"github.com/troupe/troupe/wal"
)

// Verify reads all that a manifest has for the offsets from from up to to, and returns what is corrupt or missing. An error means that
// the store is unavailable.
func Verify(get Get, ref Ref, from, to int64) (damage []wal.Damage, _ error) {
	note := func(what Ref, start, end int64, err error) error {
		if !IsLost(err) {
			return err
		}
		reason := fmt.Sprintf("offsets %d to %d in object storage: %v", start, end-1, err)
		damage = append(damage, wal.Damage{File: what.Key, To: what.Size, Reason: reason})
		return nil
	}
	m, err := ReadManifest(get, ref)
	if err != nil {
		err = note(ref, from, to, err)
		return damage, err
	}
	for o, err := range m.objects(from, func(p page) ([]Object, error) {
		list, err := readPage(get, p)
		return list, note(p.Ref, p.Start, p.End, err)
	}) {
		if err != nil || o.Start >= to {
			return damage, err
		}
		for _, err := range o.Frames(get, from, to) {
			if err := note(Ref{o.Key, o.Size}, o.Start, o.End, err); err != nil {
				return damage, err
			}
		}
	}
	return damage, nil
}
