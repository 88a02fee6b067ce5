package remote

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

// salvaged returns the offsets of the frames, with "lost" for a loss.
func salvaged(o Object, get Get, from int64) string {
	var got []any
	for f, err := range o.Salvage(get, from, o.End) {
		switch {
		case err == nil:
			got = append(got, f.BaseOffset())
		case IsLost(err):
			got = append(got, "lost")
		default:
			got = append(got, err)
		}
	}
	return fmt.Sprint(got)
}

func TestSalvageYieldsEveryIntactBlockAndMarksEveryLoss(t *testing.T) {
	b := newBucket(t)
	upload := func(frames int) (Object, []byte) {
		b.manifest = Manifest{}
		b.fill(1, frames, fullBlock)
		o := b.manifest.root.Tail[0]
		return o, b.objects[o.Key]
	}
	_, smaller := upload(4)
	_, equal := upload(5)
	_, larger := upload(6)
	o, intact := upload(5)
	block := int(o.Size-o.FooterSize) / 5
	flip := func(positions ...int) []byte {
		data := slices.Clone(intact)
		for _, at := range positions {
			data[at] ^= 1
		}
		return data
	}
	for name, c := range map[string]struct {
		data []byte
		want string
	}{
		"intact":                     {intact, "[0 1 2 3 4]"},
		"two blocks":                 {flip(block+100, 3*block+28), "[0 lost 2 lost 4]"},
		"the first and last block":   {flip(0, 5*block-1), "[lost 1 2 3 lost]"},
		"the footer":                 {flip(len(intact) - 20), "[0 1 2 3 4]"},
		"the footer and a block":     {flip(len(intact)-20, 3*block+100), "[0 1 2 lost]"},
		"cut off before the footer":  {intact[:5*block], "[0 1 2 3 4]"},
		"cut off in a block":         {intact[:2*block+100], "[0 1 lost]"},
		"zeros from a block on":      {append(slices.Clone(intact[:4*block]), make([]byte, len(intact)-4*block)...), "[0 1 2 3 lost]"},
		"empty":                      {nil, "[lost]"},
		"another object, smaller":    {smaller, "[lost]"},
		"another object of its size": {equal, "[lost]"},
		"another object, larger":     {larger, "[lost]"},
	} {
		b.objects[o.Key] = c.data
		if got := salvaged(o, b.get, 0); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestSalvageTakesNoFaultOfTheNetworkForALoss(t *testing.T) {
	b := newBucket(t)
	b.fill(1, 3, fullBlock)
	o, garbled := b.manifest.root.Tail[0], map[int64]bool{}
	garbleOnce := func(key string, at, size int64) ([]byte, error) {
		if !garbled[at] {
			garbled[at] = true
			return make([]byte, size), nil
		}
		return b.get(key, at, size)
	}
	if got, want := salvaged(o, garbleOnce, 1), "[1 2]"; got != want {
		t.Errorf("with garbled responses: got %s, want %s", got, want)
	}
	failSecond := func(key string, at, size int64) ([]byte, error) {
		if at > 0 && at < blockSize {
			return nil, errors.New("down")
		}
		return b.get(key, at, size)
	}
	if got, want := salvaged(o, failSecond, 0), "[0 down]"; got != want {
		t.Errorf("in an outage: got %s, want %s", got, want)
	}
}
