package remote

import (
	"bytes"
	"fmt"

	"github.com/troupe/troupe/wal"
)

// Confirm calls read, and again if that finds something lost. The second time each range is requested twice, and must arrive the same
// way. So an error for which IsLost holds describes what is stored, and not a fault of the network.
func Confirm(get Get, read func(Get) error) error {
	if err := read(get); !IsLost(err) {
		return err
	}
	return read(func(key string, at, size int64) ([]byte, error) {
		first, err := get(key, at, size)
		if err != nil {
			return nil, err
		}
		second, err := get(key, at, size)
		if err == nil && !bytes.Equal(first, second) {
			err = fmt.Errorf("reading object %s: two requests have returned different bytes", key)
		}
		return second, err
	})
}

// ListObjects returns the objects of a manifest that have offsets from from up to to. It confirms a loss of the manifest or of a page.
func ListObjects(get Get, ref Ref, from, to int64) (list []Object, _ error) {
	err := Confirm(get, func(get Get) error {
		list = nil
		m, err := ReadManifest(get, ref)
		if err != nil {
			return err
		}
		for o, err := range m.Objects(get, from) {
			if err != nil || o.Start >= to {
				return err
			}
			list = append(list, o)
		}
		return nil
	})
	return list, err
}

// Check reads an object's footer, and the blocks with the offsets from from up to to. It confirms a loss.
func (o Object) Check(get Get, from, to int64) error {
	return Confirm(get, func(get Get) error {
		for _, err := range o.Frames(get, from, to) {
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// Verify reads all that a manifest has for the offsets from from up to to, and returns what is corrupt or missing. An error means that
// the store is unavailable. It also calls lost with the offsets of each finding.
func Verify(get Get, ref Ref, from, to int64, lost func(from, to int64)) (damage []wal.Damage, _ error) {
	note := func(what Ref, start, end int64, err error) error {
		if !IsLost(err) {
			return err
		}
		lost(start, end)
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

// ListRemaining returns the objects that end after the offset from, without those of a manifest or a page whose loss it has confirmed.
func ListRemaining(get Get, ref Ref, from int64) (list []Object, _ error) {
	unlessLost := func(read func(Get) error) error {
		if err := Confirm(get, read); !IsLost(err) {
			return err
		}
		return nil
	}
	var m Manifest
	err := unlessLost(func(get Get) (err error) {
		m, err = ReadManifest(get, ref)
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, p := range pagesFrom(m.root.Pages, from) {
		err := unlessLost(func(get Get) error {
			some, err := readPage(get, p)
			list = append(list, some...)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return objectsFrom(append(list, m.root.Tail...), from), nil
}
