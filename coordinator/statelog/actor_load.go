package statelog

import (
	"errors"
	"fmt"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// startLoading starts loading the log, up to the current high watermark. No other node appends to it in this epoch.
func (a *actor) startLoading(c *actors.Context, state *msg.State) {
	a.core, a.image = a.cores.New(state.Epoch, c.Now()), nil
	a.waiting, a.inFlight = round{}, nil
	a.next, a.end, a.loadStart, a.loaded, a.unreadable = state.LogStart, state.HighWatermark, c.Now(), 0, 0
	a.loads++
	a.loadNext(c)
}

// loadNext replays the next part of the log.
func (a *actor) loadNext(c *actors.Context) {
	// If corruption hides the end of the log, the rest has an outdated state, in which groups would seem to have no offsets.
	err := a.state().LostEnd
	if err == nil && a.next < a.end {
		err = a.replay(c)
	}
	if err != nil {
		c.Log().WithLevel(failureLevel(err)).Err(err).Int64("offset", a.next).Msgf("can't load %s; the log is tried again", a.States)
		a.stopCoordinating(nil)
		a.notBefore = c.Now().Add(time.Second)
		c.After(time.Second, recheckLog)
		return
	}
	if a.next < a.end {
		_ = a.self.Post(moreToLoad)
		return
	}
	a.observe()
	a.core.FinishLoading(c.Now())
	a.phase = serving
	if a.end > 0 {
		c.Log().Info().Int(a.States, a.core.Count()).Int("records", a.loaded).Int("unreadable", a.unreadable).
			Dur("took_ms", c.Now().Sub(a.loadStart)).Int32("epoch", a.epoch).Msg("coordinates " + a.States)
	}
}

// failureLevel is the level at which a log that can't be loaded is reported. It is normal that its leader changes, or that the node
// stops.
func failureLevel(err error) zerolog.Level {
	if errors.Is(err, kerr.NotLeaderForPartition) {
		return zerolog.InfoLevel
	}
	return zerolog.ErrorLevel
}

func (a *actor) replay(c *actors.Context) error {
	got, err := a.log.View().Read(msg.ReadRequest{Offset: a.next, MaxBytes: readBytes, AtLeastOne: true})
	if err != nil {
		return fmt.Errorf("reading partition %d of %s: %w", a.ID.Partition, a.Topic, err)
	}
	defer got.Release()
	if got.Bytes == 0 {
		return fmt.Errorf("reading partition %d of %s: nothing there, below the high watermark %d", a.ID.Partition, a.Topic, a.end)
	}
	for _, chunk := range got.Chunks {
		for len(chunk) > 0 {
			b, rest, err := record.Next(chunk)
			if err != nil {
				return fmt.Errorf("reading partition %d of %s: %w", a.ID.Partition, a.Topic, err)
			}
			a.replayBatch(c, b)
			a.next, chunk = b.LastOffset()+1, rest
		}
	}
	return nil
}

// replayBatch replays a batch. An unreadable record affects only its own state.
func (a *actor) replayBatch(c *actors.Context, b record.Batch) {
	for r, err := range b.Records() {
		if err == nil && r.Offset >= a.next {
			a.loaded++
			err = a.core.Replay(b, r)
		}
		if err != nil {
			if a.unreadable++; a.unreadable == 1 {
				c.Log().Error().Err(err).Int64("offset", b.BaseOffset()).Msgf("a record of %s can't be read and is left out", a.States)
			}
		}
	}
}
