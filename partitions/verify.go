package partitions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/upload"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/remote"
)

// Verified is what Verify has found in the log of one partition.
type Verified struct {
	ID    msg.TopicPartition
	Topic string
	Bytes int64
	// Damage is empty if the log is intact. Repaired is set if other replicas have then repaired all of it.
	Damage   []wal.Damage
	Repaired bool
}

// repairWait is how long Verify waits until a damaged log is repaired. After that, the replica continues to ask for
// it.
const repairWait = time.Minute

// Verify reads and checks all logs of this node, with at most rate bytes per second, and reports each one that is not empty.
// Their actors learn of damage at once, and repair it (repair.go).
func (h *Host) Verify(ctx context.Context, rate int64, report func(Verified)) error {
	pace := wal.Pace(ctx, rate)
	for _, id := range h.All() {
		p, here := h.partitions.Load(id)
		if !here {
			continue
		}
		v := p.(*hosted).view.Load()
		if v.idle != nil && (v.state.Size > 0 || v.state.Tier != nil) {
			opened, err := v.open()
			if opened == nil { // otherwise the view has the reason of a failure
				return fmt.Errorf("verifying partition %s of %s: %w", id, v.topic, err)
			}
			v = opened
		}
		r := v.files()
		done := Verified{ID: id, Topic: v.topic}
		if r == nil {
			if errors.Is(v.state.Err, kerr.KafkaStorageError) { // the log could not be opened
				done.Damage = []wal.Damage{{File: id.String(), Reason: v.state.Err.Error()}}
				report(done)
			}
			continue
		}
		for r != nil { // again after a repair, since damage hides what follows it in its file
			bytes, damage, err := r.Verify(pace)
			if err != nil {
				return fmt.Errorf("verifying partition %s of %s: %w", id, v.topic, err)
			}
			returned := slices.ContainsFunc(damage, func(d wal.Damage) bool { return slices.Contains(done.Damage, d) })
			done.Bytes, done.Repaired = bytes, len(damage) == 0 && len(done.Damage) > 0
			done.Damage = append(done.Damage, damage...)
			if len(damage) == 0 || returned || len(v.state.Replicas) == 1 {
				break
			}
			r = h.awaitRepair(ctx, p.(*hosted))
		}
		if err := h.verifyObjects(ctx, p.(*hosted), &v.state, pace, &done); err != nil {
			return fmt.Errorf("verifying the objects of partition %s of %s: %w", id, v.topic, err)
		}
		report(done)
	}
	return ctx.Err()
}

// verifyObjects checks a partition's manifest and objects, at its leader only, since all replicas share them. An unavailable store is an
// error, and no damage.
func (h *Host) verifyObjects(ctx context.Context, p *hosted, s *msg.State, pace func(int64) error, done *Verified) error {
	if s.Tier == nil || !s.Leads(h.o.Node) {
		return nil
	}
	read := h.getObjects(ctx)
	get := func(key string, at, size int64) ([]byte, error) {
		if err := pace(size); err != nil {
			return nil, err
		}
		done.Bytes += size
		return read(key, at, size)
	}
	damage, err := remote.Verify(get, upload.ManifestOf(&s.Tier.Remote), s.LogStart, s.Tier.Remote.End,
		func(from, to int64) { p.suspect(msg.OffsetRange{From: from, To: to}) })
	done.Damage, done.Repaired = append(done.Damage, damage...), done.Repaired && len(damage) == 0
	return err
}

// awaitRepair waits until a partition is read from a log without damage, and returns its reader, or nil.
func (h *Host) awaitRepair(ctx context.Context, p *hosted) ReaderFiles {
	ctx, cancel := context.WithTimeout(ctx, repairWait)
	defer cancel()
	for {
		if r := p.view.Load().files(); r != nil && !r.HasDamage() {
			return r
		}
		if !clock.Sleep(ctx, h.o.System.Clock(), h.ticks(1)) {
			return nil
		}
	}
}
