package peerlink

import (
	"bufio"
	"io"

	"github.com/troupe/troupe/actors/reuse"
)

// A follower receives as many bytes as it stores. If each payload had new memory, the process would clear it, collect it, and
// exchange it with the kernel, which costs a cluster under load a tenth of its CPU. So the memory of payloads is used
// again, except that of the smallest.

// minReusedPayload is the size in bytes from which on the memory of a payload is worth keeping.
const minReusedPayload = reuse.MinSize

// maxReusedPayload bounds what is allocated on the word of a header, before any bytes have arrived.
const maxReusedPayload = 4 << 20

var payloads reuse.Pool[[]byte]

// isReused reports whether payloads of a kind and length are read into memory that was released. Their length can be trusted, as
// their header has a checksum of its own.
func isReused(k Kind, length int) bool {
	return k == RaftEntries && length >= minReusedPayload && length <= maxReusedPayload
}

// readReused reads a payload into memory that was released, if there is some.
func readReused(r *bufio.Reader, length int) ([]byte, error) {
	var payload []byte
	if kept, size := payloads.Get(length); kept != nil {
		payload = (*kept)[:length]
	} else {
		payload = make([]byte, length, size)
	}
	if _, err := io.ReadFull(r, payload); err != nil {
		return nil, toUnexpectedEOF(err)
	}
	return payload, nil
}

// Release takes back a payload that a handler has got, so that its memory can hold another one. Nothing may use the payload
// afterwards. A payload that is not released is collected as garbage.
func (l *Links) Release(payload []byte) {
	if len(payload) >= minReusedPayload {
		payloads.Put(new(payload), cap(payload))
	}
}
