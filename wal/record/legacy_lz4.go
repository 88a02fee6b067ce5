package record

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

// withLz4HeaderChecksum returns a copy of an LZ4 frame with the header checksum that the format specifies. With magic 0, Kafka computed
// it over the wrong bytes, and ignores it when it reads (KIP-57). The CRC of the message covers the header.
func withLz4HeaderChecksum(frame []byte) []byte {
	const descriptorAt, contentSizeFlag = 4, 1 << 3
	end := descriptorAt + 2
	if len(frame) > end && frame[descriptorAt]&contentSizeFlag != 0 {
		end += 8
	}
	if len(frame) <= end {
		return frame
	}
	frame = slices.Clone(frame)
	frame[end] = byte(shortXXH32(frame[descriptorAt:end]) >> 8)
	return frame
}

// shortXXH32 is XXH32 with seed 0, for fewer than 16 bytes. The LZ4 library does not export its own.
func shortXXH32(p []byte) uint32 {
	const prime1, prime2, prime3, prime4, prime5 = 2654435761, 2246822519, 3266489917, 668265263, 374761393
	h := prime5 + uint32(len(p))
	for ; len(p) >= 4; p = p[4:] {
		h = bits.RotateLeft32(h+binary.LittleEndian.Uint32(p)*prime3, 17) * prime4
	}
	for _, b := range p {
		h = bits.RotateLeft32(h+uint32(b)*prime5, 11) * prime1
	}
	h = (h ^ h>>15) * prime2
	h = (h ^ h>>13) * prime3
	return h ^ h>>16
}
