package remote

import (
	"bytes"
	"iter"

	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// aheadBlocks bounds the read-ahead of one consumer.
const aheadBlocks = 32

// Reader reads a partition's objects through the cache. Its methods don't block.
type Reader struct {
	Cache *Cache
	// Log is a comparable value that identifies the log. Entries are found by it and their offsets, so they stay valid when an
	// upload extends the manifest. It must change when objects are replaced by compacted ones.
	Log      any
	Manifest Ref
	// End is the offset from which on the manifest is ignored.
	End int64
	// Principal is the one whose share the loads use.
	Principal string
}

// The series of a log in the cache, whose values are *openObject and *openBlock.
type (
	objectSeries struct{ log any }
	blockSeries  struct{ log any }
)

type openObject struct {
	Object
	*Footer
}

type openBlock struct {
	object *openObject
	frames []byte
}

// Batches are whole record batches, and the aborted transactions that overlap them.
type Batches struct {
	// Chunks must not be changed. They keep at most twice their size in memory.
	Chunks  [][]byte
	Bytes   int
	Aborted []wal.AbortedTransaction
	// Next is the offset after the batches. Without any, it is the end of the gap that the read began in, if it did.
	Next int64
}

// Read is like wal.Reader.Read, and ends with a block.
func (r Reader) Read(offset, limit int64, maxBytes int, atLeastOne bool) (Batches, *Miss) {
	limit = min(limit, r.End)
	for offset < limit {
		e, found, miss := r.blockAt(offset)
		if miss != nil {
			return Batches{}, miss
		}
		b := found.value.(*openBlock)
		got, full := b.read(offset, min(limit, found.to), maxBytes, atLeastOne)
		if !full {
			r.readAhead(e, b.object)
		}
		if full || got.Bytes > 0 {
			return got, nil
		}
		offset = min(limit, found.to)
	}
	return Batches{Next: offset}, nil
}

// batchesOf iterates over the batches of a verified frame that overlap a range of offsets, with their positions in the payload.
func batchesOf(f wal.Frame, from, to int64) iter.Seq2[int, record.Batch] {
	return func(yield func(int, record.Batch) bool) {
		for at, p := 0, f.Payload(); at < len(p); {
			b := record.Batch(p[at:])
			b = b[:b.Size()] // Writer.Add has checked that
			if b.BaseOffset() >= to || b.LastOffset() >= from && !yield(at, b) {
				return
			}
			at += len(b)
		}
	}
}

// read selects batches. full means that the next one did not fit.
func (b *openBlock) read(offset, limit int64, maxBytes int, atLeastOne bool) (got Batches, full bool) {
	got.Next = offset
	for f := range framesOf(b.frames) {
		size, end := 0, 0
		for at, batch := range batchesOf(f, offset, limit) {
			full = got.Bytes+len(batch) > maxBytes && (got.Bytes > 0 || !atLeastOne)
			if full {
				break
			}
			size, end = size+len(batch), at+len(batch)
			got.Bytes, got.Next = got.Bytes+len(batch), batch.LastOffset()+1
		}
		if size > 0 {
			got.Chunks = append(got.Chunks, f.Payload()[end-size:end:end])
		}
		if full {
			break
		}
	}
	if got.Bytes == 0 {
		return got, full
	}
	if got.Bytes < len(b.frames)/2 {
		got.Chunks = [][]byte{bytes.Join(got.Chunks, nil)}
	}
	got.Aborted = b.object.abortedBetween(offset, got.Next)
	return got, full
}

// blockAt returns the entry of the block for an offset, and its content, which outlasts an eviction.
func (r Reader) blockAt(offset int64) (*entry, content, *Miss) {
	c := r.Cache
	c.mu.Lock()
	defer c.unlock()
	if e := c.find(blockSeries{r.Log}, offset); e != nil {
		return e, e.content, c.use(e)
	}
	e := c.find(objectSeries{r.Log}, offset)
	if e == nil {
		return nil, content{}, c.enqueue(r.Principal, r.objectEntry(offset))
	}
	if miss := c.use(e); miss != nil {
		return nil, content{}, miss
	}
	return nil, content{}, c.enqueue(r.Principal, r.blockEntry(e.value.(*openObject), offset))
}

// readAhead marks a block as consumed, and loads what follows it. The window grows only while the consumer has to wait, so a slow one
// takes little memory.
func (r Reader) readAhead(read *entry, o *openObject) {
	c := r.Cache
	c.mu.Lock()
	defer c.unlock()
	c.markConsumed(read)
	window := max(read.window, 1)
	if !read.missedAt.IsZero() {
		window = min(4*window, aheadBlocks)
	}
	for n, offset := 0, read.to; n < window; n++ {
		if offset >= o.End {
			if o = r.objectAhead(offset); o == nil {
				return
			}
		}
		e := c.find(blockSeries{r.Log}, offset)
		if e == nil {
			if e = r.blockEntry(o, offset); !c.prefetch(r.Principal, e) {
				return
			}
		}
		e.window, offset = max(e.window, window), e.to
	}
	r.objectAhead(o.End) // so that the window need not stop there
}

// objectAhead returns the object for an offset if it is loaded, and otherwise prefetches it.
func (r Reader) objectAhead(offset int64) (o *openObject) {
	if e := r.Cache.find(objectSeries{r.Log}, offset); e != nil {
		o, _ = e.value.(*openObject)
	} else if offset < r.End {
		r.Cache.prefetch(r.Principal, r.objectEntry(offset))
	}
	return o
}

// blockEntry returns a new entry for the block with an offset. A gap belongs to the next block, or to an empty one at the object's end.
func (r Reader) blockEntry(o *openObject, offset int64) *entry {
	var b block
	loaded := content{from: offset, to: o.End, size: o.FooterSize} // it keeps the footer in memory
	if rest := o.between(offset, o.End); len(rest) > 0 {
		b = rest[0]
		loaded.from, loaded.to, loaded.size = max(o.Start, min(offset, b.Start)), min(b.End, o.End), o.FooterSize+b.Size
	}
	return &entry{series: blockSeries{r.Log}, content: loaded, download: b.Size, load: func() (_ content, err error) {
		value := &openBlock{object: o}
		if b.Size > 0 {
			value.frames, err = readBlock(r.Cache.o.Get, o.Key, b)
		}
		return content{loaded.from, loaded.to, loaded.size, value}, err
	}}
}

// forgetObjectOf has the next reader of a lost block consult the manifest again, in which another object may have its offsets by now.
func (c *Cache) forgetObjectOf(failed *entry) {
	blocks, isBlock := failed.series.(blockSeries)
	if !isBlock {
		return
	}
	if e := c.find(objectSeries(blocks), failed.from); e != nil && e.element != nil {
		c.remove(e)
	}
}

// objectEntry returns a new entry for the object with an offset.
func (r Reader) objectEntry(offset int64) *entry {
	return &entry{series: objectSeries{r.Log}, content: content{from: offset, to: offset + 1}, load: func() (content, error) {
		m, err := r.manifest()
		if err != nil {
			return content{}, err
		}
		for o, err := range m.objects(offset, r.page) {
			if err != nil {
				return content{}, err
			}
			if o.Start > offset {
				break
			}
			footer, err := r.footer(o)
			o.End = min(o.End, r.End)
			return content{o.Start, o.End, o.FooterSize, &openObject{o, footer}}, err
		}
		return content{}, corrupt(r.Manifest.Key, "the manifest lists no object for offset %d", offset)
	}}
}

// manifest, page and footer block, so only jobs call them.
func (r Reader) manifest() (Manifest, error) {
	return getIndex(r.Cache, r.Manifest, r.Manifest.Size, func(get Get) (Manifest, error) { return ReadManifest(get, r.Manifest) })
}

func (r Reader) page(p page) ([]Object, error) {
	return getIndex(r.Cache, p, p.Size, func(get Get) ([]Object, error) { return readPage(get, p) })
}

func (r Reader) footer(o Object) (*Footer, error) {
	return getIndex(r.Cache, o, o.FooterSize, func(get Get) (*Footer, error) { return ReadFooter(get, o) })
}
