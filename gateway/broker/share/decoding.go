package share

import (
	"github.com/troupe/troupe/gateway/budget"
)

// decoding is the record.Memory for one batch of a partition. It never waits: its user has to try again after errLater.
type decoding struct {
	partition *partition
	memory    budget.Reservation
	// held covers the decoder and the copies that are kept, unless these are small.
	held, decoder, kept int
}

func (a *actor) newDecoding(p *partition) *decoding {
	return &decoding{partition: p, memory: a.o.Memory.For(p.principal)}
}

// begin reserves what the last attempt lacked, so that retries don't decompress the same records in vain.
func (d *decoding) begin() error {
	lacked := d.partition.lacked
	d.partition.lacked = 0
	return d.hold(lacked)
}

func (d *decoding) Reserve(total int) error {
	d.decoder = max(d.decoder, total)
	return d.hold(d.decoder + d.kept)
}

// keep reserves that many more bytes for copies of records.
func (d *decoding) keep(bytes int) error {
	d.kept += bytes
	return d.hold(d.decoder + d.kept)
}

func (d *decoding) hold(total int) error {
	if total <= max(d.held, stepBytes) {
		return nil
	}
	if !d.memory.GrowAtOnce(total - d.held) {
		d.partition.lacked = total
		return errLater
	}
	d.held = total
	return nil
}

func (d *decoding) Release() {
	if d.held > 0 {
		d.memory.Release()
	}
	d.held, d.decoder, d.kept = 0, 0, 0
}
