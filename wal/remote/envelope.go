package remote

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/troupe/troupe/wal/objects"
)

// ErrCorrupt means that the store returned other bytes than were uploaded.
var ErrCorrupt = errors.New("corrupt object")

func corrupt(key, format string, args ...any) error {
	return fmt.Errorf("%w %s: %s", ErrCorrupt, key, fmt.Sprintf(format, args...))
}

// Get reads a range of an object, completely or not at all. It blocks, and the caller owns the result.
type Get func(key string, at, size int64) ([]byte, error)

// From returns the Get of a store.
func From(ctx context.Context, store objects.Store) Get {
	return func(key string, at, size int64) ([]byte, error) {
		p := make([]byte, size)
		return p, store.Get(ctx, key, at, p)
	}
}

// Footers, pages and manifests have the same envelope:
//
//	   the key
//	   the body
//	4  the size of the envelope, so that a footer can be found without a manifest
//	4  magic, which ends with the format's version
//	4  CRC-32C of everything before this field
//
// All integers in this package's formats are big-endian.
const (
	footerMagic   = "TRO1"
	pageMagic     = "TRP1"
	manifestMagic = "TRM1"
	trailerSize   = 12
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func seal(magic, key string, body []byte) []byte {
	p := append([]byte(key), body...)
	p = binary.BigEndian.AppendUint32(p, uint32(len(p)+trailerSize))
	p = append(p, magic...)
	return binary.BigEndian.AppendUint32(p, crc32.Checksum(p, castagnoli))
}

// unseal reads and verifies an envelope, and returns its body.
func unseal(get Get, magic, key string, at, size int64) ([]byte, error) {
	if at < 0 || size < int64(len(key)+trailerSize) {
		return nil, corrupt(key, "invalid range of %d bytes from position %d", size, at)
	}
	p, err := get(key, at, size)
	switch {
	case err != nil:
		return nil, err
	case crc32.Checksum(p[:size-4], castagnoli) != binary.BigEndian.Uint32(p[size-4:]):
		return nil, corrupt(key, "the checksum does not match")
	case string(p[size-8:size-4]) != magic:
		return nil, corrupt(key, "got format %q, want %q", p[size-8:size-4], magic)
	case string(p[:len(key)]) != key:
		return nil, corrupt(key, "it was written under another key")
	}
	return p[len(key) : size-trailerSize], nil
}
