package remote

import (
	"bytes"
	"io"
	"iter"
	"regexp"

	"github.com/troupe/troupe/wal"
)

// Salvage is like Frames, but continues after a loss, which it confirms. It yields an error for which IsLost holds wherever frames may be
// missing, and ends after any other error.
func (o Object) Salvage(get Get, from, to int64) iter.Seq2[wal.Frame, error] {
	from, to = max(from, o.Start), min(to, o.End)
	return func(yield func(wal.Frame, error) bool) {
		var footer *Footer
		err := Confirm(get, func(get Get) (err error) {
			footer, err = ReadFooter(get, o)
			return err
		})
		if IsLost(err) {
			err = Confirm(get, func(get Get) (err error) {
				footer, err = o.findBlocks(o.ReadAhead(get))
				return err
			})
		}
		if footer == nil {
			yield(nil, err)
			return
		}
		for _, b := range footer.between(from, to) {
			var data []byte
			err := Confirm(get, func(get Get) (err error) {
				data, err = readBlock(get, o.Key, b)
				return err
			})
			if err != nil && (!yield(nil, err) || !IsLost(err)) || !yieldBetween(data, from, to, yield) {
				return
			}
		}
		if n := len(footer.blocks); err != nil && (n == 0 || footer.blocks[n-1].End < to) {
			yield(nil, err)
		}
	}
}

// keyStart matches the beginning of every footer.
var keyStart = regexp.MustCompile(`^[0-9a-f]{32}/`)

// findBlocks stands in for a footer that is lost, with the frames up to the first that is lost, too, which is then its error. It returns
// no footer if the store is unavailable, or if the key has the bytes of another object.
func (o Object) findBlocks(get Get) (*Footer, error) {
	w, end := NewWriter(io.Discard, o.Key), o.Size-o.FooterSize
	for {
		at := w.Size()
		head, err := get(o.Key, at, max(wal.FrameHeader, int64(len(o.Key)))) // no frame with records is smaller
		switch {
		case err != nil:
		case bytes.HasPrefix(head, []byte("TF")) && at+int64(frameSize(head)) > end,
			keyStart.Match(head) && !bytes.HasPrefix(head, []byte(o.Key)):
			return nil, corrupt(o.Key, "it has the content of another object")
		case at+int64(frameSize(head)) > end:
			err = corrupt(o.Key, "there is no frame at position %d", at)
		default:
			err = w.addStored(get, int64(frameSize(head)))
		}
		switch {
		case err == nil:
		case !IsLost(err):
			return nil, err
		case at == end:
			return &Footer{blocks: w.blocks}, nil
		default:
			return &Footer{blocks: w.blocks}, err
		}
	}
}

// addStored adds the next frame of the object that is stored under the writer's key.
func (w *Writer) addStored(get Get, size int64) error {
	key, at := w.object.Key, w.Size()
	f, err := get(key, at, size)
	if err != nil {
		return err
	}
	if err = wal.Frame(f).Check(); err == nil {
		err = w.Add(f)
	}
	if err != nil {
		return corrupt(key, "the frame at position %d: %v", at, err)
	}
	return nil
}
