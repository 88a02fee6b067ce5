package due

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"slices"
)

// Key identifies the records of a staging partition that are held back together.
type Key [8]byte

// KeyOf returns the Key of a record. One without a key is held back alone.
func KeyOf(key []byte, offset int64) (k Key) {
	if key == nil {
		binary.BigEndian.PutUint64(k[:], uint64(offset))
		return k
	}
	sum := sha256.Sum256(key)
	return Key(sum[:])
}

// Hold is a key whose records the cursor passes without delivering them, because the target rejects the one at the offset Rejected.
// Start, End and Last are the key's own cursor.
type Hold struct {
	Key                  Key
	Rejected, Start, End int64
	Last                 Position
}

// Cursor says which records of the key were delivered.
func (h Hold) Cursor() Cursor { return Cursor{Start: h.Start, End: h.End, Last: h.Last} }

// FindHold returns the index of the hold on a record's key, or -1.
func (c Cursor) FindHold(key []byte, offset int64) int {
	if len(c.Holds) == 0 {
		return -1
	}
	k := KeyOf(key, offset)
	return slices.IndexFunc(c.Holds, func(h Hold) bool { return h.Key == k })
}

// Held reports whether the cursor has passed a record without delivering it.
func (c Cursor) Held(key []byte, p Position) bool {
	i := c.FindHold(key, p.Offset)
	return i >= 0 && c.Delivered(p) && !c.Holds[i].Cursor().Delivered(p)
}

// HoldsWithin returns how many holds fit into that many bytes of metadata, with offsets and times below 2^48.
func HoldsWithin(bytes int) int {
	const cursorBytes, holdBytes = 100, 59
	return max(0, (bytes-cursorBytes)/holdBytes)
}

// numbers are stored as varints after the key, all in base64.
func (h *Hold) numbers() []*int64 {
	return []*int64{&h.Rejected, &h.Start, &h.End, &h.Last.Due, &h.Last.Offset}
}

func (h Hold) appendTo(text []byte) []byte {
	raw := h.Key[:]
	for _, n := range h.numbers() {
		raw = binary.AppendVarint(raw, *n)
	}
	return base64.RawStdEncoding.AppendEncode(text, raw)
}

// parseHold reverses appendTo. Invalid text gives a hold that has another text, which ParseCursor notices.
func parseHold(text string) (h Hold) {
	raw, _ := base64.RawStdEncoding.DecodeString(text)
	rest := bytes.NewReader(raw[copy(h.Key[:], raw):])
	for _, n := range h.numbers() {
		*n, _ = binary.ReadVarint(rest)
	}
	return h
}
