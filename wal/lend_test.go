//lint:file-ignore U1000 the mirrors have every field, used or not

package wal

import (
	"bytes"
	"os"
	"reflect"
	"strings"
	"testing"

	twal "github.com/tidwall/wal"
)

func TestNoStoreOpensWithAnotherLayoutOfTheLibrary(t *testing.T) {
	type segment struct {
		path  string
		index uint64
		epos  []tidwallPosition
		ebuf  []byte
	}
	type batch struct {
		entries []tidwallEntry
		data    []byte
	}
	defer func(pinned error) { errTidwallLayout = pinned }(errTidwallLayout)
	for _, c := range []struct {
		log, batch any
		opens      bool
	}{
		{logWith[[]*tidwallSegment]{}, tidwallBatch{}, true},
		{logWith[[]*segment]{}, tidwallBatch{}, false},
		{struct{ segments []*tidwallSegment }{}, tidwallBatch{}, false},
		{logWith[[]*tidwallSegment]{}, batch{}, false},
	} {
		_, errTidwallLayout = findFields(reflect.TypeOf(c.log), reflect.TypeOf(c.batch))
		s, err := OpenStore(Options{Dir: t.TempDir()})
		if err == nil {
			s.Close()
		}
		if (err == nil) != c.opens || err != nil && !strings.Contains(err.Error(), "build with the version") {
			t.Errorf("%T, %T: got the error %v, want a store: %t", c.log, c.batch, err, c.opens)
		}
	}
}

type logWith[T any] struct {
	segments  T
	sfile     *os.File
	opts      twal.Options
	lastIndex uint64
}

func TestTailHoldsNoMemoryBetweenWrites(t *testing.T) {
	s := openStore(t, t.TempDir())
	l := openLog(t, s, "a-0")
	for i := range int64(10) {
		appendTo(t, l, recordsFrame(1, i, 1, 1, make([]byte, 100<<10)))
		if seg := lastSegment(l.writer.log); seg.ebuf != nil || seg.epos != nil {
			t.Fatalf("tidwall/wal holds %d bytes after a write", len(seg.ebuf))
		}
	}
}

// A single frame is written without a copy. The next write must not use the frame's memory as its buffer.
func TestNextWriteDoesNotChangeLentFrame(t *testing.T) {
	s := openStore(t, t.TempDir())
	l := openLog(t, s, "a-0")
	lone := recordsFrame(1, 0, 1, 1, make([]byte, 5000))
	before := bytes.Clone(lone)
	appendTo(t, l, lone)
	appendTo(t, l, recordsFrame(1, 1, 1, 1, []byte("x")), recordsFrame(1, 2, 1, 1, []byte("y")))
	if !bytes.Equal(lone, before) {
		t.Error("a frame that was appended was overwritten by the next write")
	}
}
