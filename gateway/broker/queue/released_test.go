package queue

import (
	"encoding/hex"
	"slices"
	"testing"
)

// The bytes are those of release 5b429363. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedStateIsRead(t *testing.T) {
	const released = "010a" + "00010000" + "01020101" + "00010502" + "010102ac02"
	want := []span{
		{first: 10, end: 11, phase: ready},
		{first: 12, end: 14, deliveries: 1, phase: rejected},
		{first: 14, end: 15, deliveries: 5, phase: exhausted},
		{first: 16, end: 17, deliveries: 2, phase: delayed, until: 300},
	}
	data, _ := hex.DecodeString(released)
	if got, end, err := decode(10, data); err != nil || end != 20 || !slices.Equal(got, want) {
		t.Errorf("decoded: got %+v up to %d, %v, want %+v up to 20", got, end, err, want)
	}
}
