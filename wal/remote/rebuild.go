package remote

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/objects"
)

// Rebuild finds the objects of a manifest that is lost. Beside these, the store has failed uploads, whose frames are equal, and may have
// the uploads of a log that was rolled back or copied, whose frames are not.
type Rebuild struct {
	Get Get
	// From and To are the offsets that the objects must have, and EpochAt returns the leader epoch of one, or -1.
	From, To int64
	EpochAt  func(offset int64) int32
	// UploadedAt stands in for Object.UploadedAt, which footers lack.
	UploadedAt int64
}

// Piece is an object with the offsets that it serves in a rebuilt manifest.
type Piece struct {
	Object
	// Duplicated means that another object has some of these records, too. One of them is garbage, and its deletion may be under way. So
	// the manifest must list a copy.
	Duplicated bool
}

// GapError means that the store has no object for the offsets from From up to To, or objects that disagree. It has all earlier ones.
type GapError struct {
	From, To int64
	Reason   string
}

func (g *GapError) Error() string {
	return fmt.Sprintf("offsets %d to %d: %s", g.From, g.To-1, g.Reason)
}

// Pieces chooses from a listing of the partition's keys. It fails with a *GapError, or because the store is unavailable.
func (r Rebuild) Pieces(listing []objects.Info) ([]Piece, error) {
	var found []Object
	var manifests []Ref
	uploads, ofPoints := newestFirst(listing, false), newestFirst(listing, true)
	for _, stored := range uploads {
		err := Confirm(r.Get, func(get Get) error {
			o, magic, err := r.describe(get, stored)
			if err == nil && magic == footerMagic {
				found = append(found, o)
			} else if err == nil && magic == manifestMagic {
				manifests = append(manifests, Ref(stored))
			}
			return err
		})
		if err != nil && !IsLost(err) {
			return nil, err
		}
	}
	pieces, err := r.chain(found)
	if _, isGap := errors.AsType[*GapError](err); !isGap {
		return pieces, err
	}
	if len(manifests) == 0 {
		manifests, err = r.firstManifest(ofPoints)
		if err != nil {
			return nil, err
		}
	}
	inherited, err := r.inherited(manifests)
	if err != nil {
		return nil, err
	}
	return r.chain(append(found, inherited...))
}

// firstManifest returns at most one manifest.
func (r Rebuild) firstManifest(among []objects.Info) ([]Ref, error) {
	for _, stored := range among {
		_, magic, err := r.describe(r.Get, stored)
		if err != nil && !IsLost(err) {
			return nil, err
		}
		if magic == manifestMagic {
			return []Ref{Ref(stored)}, nil
		}
	}
	return nil, nil
}

// newestFirst returns what either leaders or restore points have uploaded. It leaves out interrupted writes to a directory.
func newestFirst(listing []objects.Info, ofPoints bool) (uploads []objects.Info) {
	keys := map[string]Key{}
	for _, stored := range listing {
		if k, ok := ParseKey(stored.Key); ok && k.OfPoint() == ofPoints && k.String() == stored.Key && stored.Size >= trailerSize {
			keys[stored.Key], uploads = k, append(uploads, stored)
		}
	}
	slices.SortFunc(uploads, func(x, y objects.Info) int {
		a, b := keys[x.Key], keys[y.Key]
		return cmp.Or(cmp.Compare(b.Term, a.Term), cmp.Compare(b.Sequence, a.Sequence), cmp.Compare(b.Part, a.Part),
			cmp.Compare(y.Size, x.Size))
	})
	return uploads
}

// describe returns the format of what is stored, and for an object its entry. Only the frames tell whether it has transactions, so the
// entry claims that it has.
func (r Rebuild) describe(get Get, stored objects.Info) (Object, string, error) {
	o, footer, magic, err := identify(get, stored)
	if footer == nil {
		return o, magic, err
	}
	o.MaxTimestamp, o.UploadedAt, o.Transactional = -1, r.UploadedAt, true
	for _, b := range footer.blocks {
		o.MaxTimestamp = max(o.MaxTimestamp, b.MaxTimestamp)
	}
	return o, footerMagic, r.checkEpoch(get, o.Key, footer)
}

// checkEpoch rejects an object of another history, such as that of a partition before it was started empty. Logs that have diverged
// don't agree again, so it looks at the last block.
func (r Rebuild) checkEpoch(get Get, key string, footer *Footer) error {
	blocks := footer.between(r.From, r.To)
	if len(blocks) == 0 {
		return nil
	}
	last := blocks[len(blocks)-1]
	header, err := get(key, last.At, wal.FrameHeader)
	if err != nil {
		return err
	}
	if got, want := wal.Frame(header).Term(), r.EpochAt(last.Start); want >= 0 && got != uint64(want) {
		return corrupt(key, "got leader epoch %d at offset %d, want %d", got, last.Start, want)
	}
	return nil
}

// inherited returns the objects that a fork or a restored topic shares with its sources, as the first readable one of its other manifests
// lists them. Some may be of a restore point: the partition has inherited the aborted transactions that their footers lack, too.
func (r Rebuild) inherited(manifests []Ref) ([]Object, error) {
	for _, ref := range manifests {
		list, err := ListObjects(r.Get, ref, r.From, r.To)
		if IsLost(err) {
			continue
		}
		own, _ := ParseKey(ref.Key)
		return slices.DeleteFunc(list, func(o Object) bool {
			k, _ := ParseKey(o.Key)
			return k.Topic == own.Topic
		}), err
	}
	return nil, nil
}

// chain covers the offsets with objects, and compares each with the others that overlap it.
func (r Rebuild) chain(found []Object) (pieces []Piece, _ error) {
	slices.SortStableFunc(found, func(a, b Object) int { return cmp.Compare(a.Start, b.Start) })
	at := r.From
	for i, o := range found {
		if at >= r.To || o.End <= at {
			continue
		}
		if o.Start > at {
			return nil, &GapError{at, min(o.Start, r.To), "no object has them"}
		}
		p := Piece{Object: o}
		p.Start, p.End = at, min(o.End, r.To)
		for _, other := range found[i+1:] {
			if other.Start >= p.End {
				break
			}
			if other.End <= at {
				continue
			}
			if err := r.compare(p.Object, other); err != nil {
				return nil, err
			}
			p.Duplicated = true
		}
		if len(pieces) == 0 && !p.Duplicated { // as in the lost manifest, the first object may begin below the log start
			p.Start = o.Start
		}
		pieces, at = append(pieces, p), p.End
	}
	if at < r.To {
		return nil, &GapError{at, r.To, "no object has them"}
	}
	return pieces, nil
}

// compare returns a *GapError unless two objects have the same frames where they overlap.
func (r Rebuild) compare(a, b Object) error {
	from, to := max(a.Start, b.Start), min(a.End, b.End)
	var sums [2][sha256.Size]byte
	for i, o := range []Object{a, b} {
		err := Confirm(r.Get, func(get Get) error {
			sum := sha256.New()
			for f, err := range o.Frames(get, from, to) {
				if err != nil {
					return err
				}
				sum.Write(f)
			}
			sum.Sum(sums[i][:0])
			return nil
		})
		if IsLost(err) {
			return &GapError{a.Start, to, fmt.Sprintf("the objects %s and %s can't be compared: %v", a.Key, b.Key, err)}
		} else if err != nil {
			return err
		}
	}
	if sums[0] != sums[1] {
		return &GapError{a.Start, to, fmt.Sprintf("the objects %s and %s have different records", a.Key, b.Key)}
	}
	return nil
}

// CopyTo writes the offsets that an object serves as a new one.
func (o Object) CopyTo(get Get, w *Writer) (Object, error) {
	footer, err := ReadFooter(get, o)
	if err != nil {
		return Object{}, err
	}
	for f, err := range o.Frames(get, o.Start, o.End) {
		if err == nil {
			err = w.Add(f)
		}
		if err != nil {
			return Object{}, err
		}
	}
	return w.Finish(o.Start, o.End, footer.abortedBetween(o.Start, o.End), o.UploadedAt)
}
