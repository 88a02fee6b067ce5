package remote

import (
	"encoding/binary"
	"math"

	"github.com/troupe/troupe/wal/objects"
)

// identify returns the format of what a listing has shown. For an object, it also returns the footer, and an entry with its offsets.
func identify(get Get, stored objects.Info) (o Object, _ *Footer, magic string, _ error) {
	trailer, err := get(stored.Key, stored.Size-trailerSize, trailerSize)
	if err != nil {
		return o, nil, "", err
	}
	magic = string(trailer[4:8])
	o = Object{Key: stored.Key, Size: stored.Size, FooterSize: int64(binary.BigEndian.Uint32(trailer))}
	if (magic == manifestMagic || magic == pageMagic) && o.FooterSize == o.Size {
		return o, nil, magic, nil
	}
	o.Start = math.MaxInt64 // any offsets will do
	footer, err := ReadFooter(get, o)
	if err != nil {
		return o, nil, "", err
	}
	o.Start, o.End = footer.head.Start, footer.head.End
	return o, footer, footerMagic, nil
}

// EndOf returns the offset after the last record of a listed object, page or manifest. It returns 0 for what is lost or corrupt.
func EndOf(get Get, stored objects.Info) (end int64, _ error) {
	if stored.Size < trailerSize {
		return 0, nil
	}
	err := Confirm(get, func(get Get) error {
		o, _, magic, err := identify(get, stored)
		var m Manifest
		switch magic {
		case footerMagic:
			m = NewManifest([]Object{o})
		case pageMagic:
			err = ReadJSON(get, pageMagic, Ref(stored), &m.root.Tail)
		case manifestMagic:
			m, err = ReadManifest(get, Ref(stored))
		}
		end = m.End()
		return err
	})
	if IsLost(err) {
		return 0, nil
	}
	return end, err
}
