package record

import "bytes"

// filterMemory is what a Filter uses for its current batch.
type filterMemory struct{ decoder, records, selection, output int }

func (m filterMemory) total() int { return m.decoder + m.records + m.selection + m.output }

// use reserves the memory for one part of f.used to grow to a size.
func (f *Filter) use(part *int, size int) error {
	*part = max(*part, size)
	if f.Memory == nil || f.used.total() <= unreservedMemory {
		return nil
	}
	return f.Memory.Reserve(f.used.total())
}

// useForRecords implements Reserve for a window that replaces the buffer.
func (f *Filter) useForRecords(window int) error { return f.use(&f.used.records, cap(f.buffer)+window) }

// Release ends the work on a batch, and returns its Memory, as the next batch does. The Filter keeps only what ordinary batches need.
func (f *Filter) Release() {
	used := f.used
	f.batch, f.whole, f.used = nil, nil, filterMemory{}
	if used.decoder > maxKeptMemory {
		f.decoders = decoders{}
	}
	if cap(f.kept) > unreservedMemory {
		f.kept = nil
	}
	if f.Memory != nil && used.total() > unreservedMemory {
		f.Memory.Release()
	}
}

// filterOutput reserves what a Filter writes. That can be far more than it has read, if the producer's encoder had a larger window.
type filterOutput struct {
	filter *Filter
	to     *bytes.Buffer
}

func (o filterOutput) Write(p []byte) (int, error) {
	if len(p) > o.to.Available() { // the buffer is copied into one of twice its size
		if err := o.filter.use(&o.filter.used.output, 3*o.to.Cap()+len(p)); err != nil {
			return 0, err
		}
	}
	return o.to.Write(p)
}
