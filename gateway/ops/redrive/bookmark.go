package redrive

import (
	"math/big"
	"strings"
)

// GroupPrefix, followed by the name of a share group, names the group whose committed offsets say which of its dead letters were sent.
const GroupPrefix = "__redrive."

const (
	// window is how many offsets one round looks at. It keeps a bookmark's metadata below 1,400 bytes.
	window = 8000
	// aheadPrefix begins the metadata of an offset that has letters ahead.
	aheadPrefix = "sent:"
	aheadBase   = 62
)

// bookmark says which letters of a partition are dealt with: all before offset, and those after it whose bit is set in ahead. The latter
// exist when some partitions of the source had room for their records, and others had not.
type bookmark struct {
	offset int64
	ahead  *big.Int
}

// parseBookmark reads a committed offset. Metadata of another origin counts as none.
func parseBookmark(offset int64, metadata string) bookmark {
	if text, ours := strings.CutPrefix(metadata, aheadPrefix); ours {
		if ahead, valid := new(big.Int).SetString(text, aheadBase); valid && ahead.Sign() > 0 && ahead.BitLen() <= window {
			return bookmark{offset, ahead}
		}
	}
	return bookmark{offset, new(big.Int)}
}

func (b *bookmark) metadata() string {
	if b.ahead.Sign() == 0 {
		return ""
	}
	return aheadPrefix + b.ahead.Text(aheadBase)
}

// has and add take an offset within the window.
func (b *bookmark) has(offset int64) bool { return b.ahead.Bit(int(offset-b.offset)) == 1 }
func (b *bookmark) add(offset int64)      { b.ahead.SetBit(b.ahead, int(offset-b.offset), 1) }

// advance declares all letters before an offset as dealt with.
func (b *bookmark) advance(to int64) {
	if to > b.offset {
		b.ahead.Rsh(b.ahead, uint(min(to-b.offset, window)))
		b.offset = to
	}
}
