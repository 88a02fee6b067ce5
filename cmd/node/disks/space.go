package disks

import (
	"context"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/partitions/directories"
)

const (
	lowSpaceInterval        = 500 * time.Millisecond
	lowSpaceWarningInterval = 10 * time.Minute
)

// Keeper looks after the data directories of a node whose actors have started.
type Keeper struct {
	Directories *directories.Set
	Host        *partitions.Host
	Clock       clock.Clock
	// Sleep waits on the node's clock, or returns an error when ctx ends.
	Sleep func(ctx context.Context, d time.Duration) error
	Log   zerolog.Logger
}

// WatchSpace has uploaded files dropped from the disks that are nearly full, and their logs compacted, until ctx ends. It returns at once.
func (k Keeper) WatchSpace(ctx context.Context) { k.watchSpace(ctx, time.Time{}) }

func (k Keeper) watchSpace(ctx context.Context, warnedAt time.Time) {
	k.Clock.AfterFunc(clock.Period(k.Clock, lowSpaceInterval), func() {
		if ctx.Err() != nil {
			return
		}
		low, asked := k.Directories.LowOnSpace(), 0
		if len(low) > 0 {
			asked = k.Host.FreeSpace(k.isPlacedIn(low))
			k.Host.CompactForSpace(k.isPlacedIn(low), k.isPlacedIn(k.Directories.OutOfSpace()))
		}
		if now := k.Clock.Now(); asked > 0 && now.Sub(warnedAt) >= lowSpaceWarningInterval {
			warnedAt = now
			k.Log.Warn().Strs("directories", low).
				Msg("a disk is nearly full, so tiered topics drop uploaded files early; set a shorter local retention for them")
		}
		k.watchSpace(ctx, warnedAt)
	})
}

// isPlacedIn returns a function that reports whether a log is in one of the directories.
func (k Keeper) isPlacedIn(paths []string) func(log string) bool {
	return func(log string) bool { return len(paths) > 0 && slices.Contains(paths, k.Directories.Place(log).Path) }
}
