package wal

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"
)

// Verify reads and checks all entries of the log, and returns their size in bytes. Damage is recorded, and reported to the
// log's owner, as if a reader had found it. After damage, Verify continues with the next file. pace is called with the size
// of each entry; its error ends Verify. The result includes what recovery has found, such as missing files.
func (r *Reader) Verify(pace func(bytes int64) error) (bytes int64, damage []Damage, err error) {
	for i := range r.spanCount() {
		sp := r.span(i)
		n, err := r.verifySpan(sp, pace)
		bytes += n
		var damaged *DamagedError
		switch {
		case errors.As(err, &damaged):
			damage = append(damage, damaged.Damage)
		case errors.Is(err, ErrCutOff): // retention has deleted the file, or compaction has replaced it
		case err != nil:
			return bytes, damage, err
		}
	}
	for _, known := range r.damage.list() {
		deleted := !r.damage.atRecovery && known.FirstIndex != 0 && known.FirstIndex < r.span(0).seg.first
		if !deleted && !slices.Contains(damage, known) {
			damage = append(damage, known)
		}
	}
	return bytes, damage, nil
}

func (r *Reader) verifySpan(sp *span, pace func(bytes int64) error) (bytes int64, err error) {
	if sp.end == 0 {
		return 0, nil
	}
	buf := newReadBuffer(scanWindow)
	defer buf.release()
	c := cursor{r: r, buf: buf}
	defer c.close()
	if err := c.open(sp, 0, scanWindow); err != nil {
		return 0, err
	}
	for {
		_, size, err := c.readHeader()
		if errors.Is(err, io.EOF) {
			return bytes, nil
		}
		if err == nil {
			_, err = c.frame(size)
		}
		if err == nil {
			err = pace(size)
		}
		if err != nil {
			return bytes, err
		}
		bytes += size
	}
}

// HasDamage reports whether damage is known in the log.
func (r *Reader) HasDamage() bool { return len(r.damage.list()) > 0 }

// Pace returns a function that keeps a reader below rate bytes per second: it waits until the bytes that were read are
// due, or ctx ends. A rate of 0 means no limit.
func Pace(ctx context.Context, rate int64) func(bytes int64) error {
	began, sum := time.Now(), int64(0)
	return func(bytes int64) error {
		sum += bytes
		if rate <= 0 {
			return ctx.Err()
		}
		early := time.Duration(float64(sum)/float64(rate)*float64(time.Second)) - time.Since(began)
		if early < minPause {
			return ctx.Err()
		}
		select {
		case <-time.After(early):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// minPause is the shortest pause that is worth a timer.
const minPause = 5 * time.Millisecond
