package collector

import (
	"encoding/binary"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/remote"
)

// A round's result is handed over to the next controller, or one that changes daily would never delete anything. The result is an object.
// The token of each later claim names it, with the time that collectors have waited since, by their monotonic clocks. Tokens are committed
// in order, and a collector counts on from when it reads one, so the sum is never more than the time that has passed.
//
// A copy of the cluster inherits a result, too. That has only what the original has judged before it was copied, and must be found again
// by the copy's own round. But the original may want it back, after a rollback or with a longer retention. So every heir waits
// somewhat longer than a running original takes to write its next claim. Whatever fails here costs one grace period.

const (
	resultsPrefix = "garbage/"
	// resultMagic ends with the format's version.
	resultMagic = "TRG1"
	// maxHandedOver bounds the objects in a result. The next controller finds the others again.
	maxHandedOver = 1 << 23
	// suffixFormat has a result's name and size, and the milliseconds since its round.
	suffixFormat = "-%16s-%d-%d"
)

// isResult also matches the suffix that an interrupted write to a directory leaves.
var isResult = regexp.MustCompile("^" + resultsPrefix + "[0-9a-f]{16}").MatchString

// result is what a round has found.
type result struct {
	Adoptions int64 `json:"adoptions"`
	// Garbage has the hashes of keys in ascending order, in eight bytes each, big-endian.
	Garbage []byte `json:"garbage"`
	// Overdue is core.overdue, and PointsCorrupt that of Stats.
	Overdue       string `json:"overdue,omitempty"`
	PointsCorrupt bool   `json:"pointsCorrupt,omitempty"`
	// Lost is core.lostBefore.
	Lost []loss `json:"lost,omitempty"`
}

type loss struct {
	ID   msg.TopicPartition `json:"id"`
	Time int64              `json:"time"`
}

// handover is the state of the last round's result.
type handover struct {
	// stored is zero unless the store has it.
	stored            remote.Ref
	unwritten, unread bool
	// outdated are the keys of earlier results.
	outdated []string
}

func (c *core) handoverSuffix(now time.Time) string {
	name, stored := strings.CutPrefix(c.handover.stored.Key, resultsPrefix)
	if !stored {
		return ""
	}
	return fmt.Sprintf(suffixFormat, name, c.handover.stored.Size, now.Sub(c.markedAt).Milliseconds())
}

// inherit takes over the result that another collector's token names, if any.
func (c *core) inherit(token string, now time.Time) {
	var name string
	var size, waited int64
	_, suffix, _ := strings.Cut(token, "-")
	_, err := fmt.Sscanf("-"+suffix, suffixFormat, &name, &size, &waited)
	if stored := (remote.Ref{Key: resultsPrefix + name, Size: size}); err == nil && stored != c.handover.stored {
		c.forgetRound()
		counted := min(time.Duration(waited)*time.Millisecond, c.grace-c.claimInterval()*5/4)
		c.handover, c.markedAt = handover{stored: stored, unread: true}, now.Add(-counted)
	}
}

// nextOfHandover returns each step only once, so that none can hold up the collector.
func (c *core) nextOfHandover() *step {
	switch h := &c.handover; {
	case c.state.Suspended != "" || c.taking != nil:
	case h.unread:
		return c.readResult()
	case h.unwritten:
		h.unwritten = false
		return c.writeResult()
	case len(h.outdated) > 0:
		keys := h.outdated
		h.outdated = nil
		return only(remove{keys})
	}
	return nil
}

func (c *core) writeResult() *step {
	found := &result{Adoptions: c.state.Adoptions, Overdue: c.overdue, PointsCorrupt: c.stats.PointsCorrupt}
	for _, o := range c.garbage.objects[:min(len(c.garbage.objects), maxHandedOver)] {
		found.Garbage = binary.BigEndian.AppendUint64(found.Garbage, o.key)
	}
	for _, id := range slices.SortedFunc(maps.Keys(c.lostBefore), msg.TopicPartition.Compare) {
		found.Lost = append(found.Lost, loss{id, c.lostBefore[id]})
	}
	stored := &remote.Ref{Key: resultsPrefix + c.newToken()}
	return &step{writeResult{stored, found}, func(time.Time) error {
		c.handover.stored, c.claim = *stored, claim{}
		return nil
	}}
}

func (c *core) readResult() *step {
	stored, markedAt, found := c.handover.stored, c.markedAt, &result{}
	c.forgetRound()
	return &step{readResult{stored, found}, func(time.Time) error {
		if found.Adoptions != c.state.Adoptions {
			return nil
		}
		c.garbage, c.markedAt, c.overdue, c.handover.stored = &listing{}, markedAt, found.Overdue, stored
		for rest := found.Garbage; len(rest) >= 8; rest = rest[8:] {
			c.garbage.objects = append(c.garbage.objects, listed{key: binary.BigEndian.Uint64(rest)})
		}
		c.lostBefore = map[msg.TopicPartition]int64{}
		for _, l := range found.Lost {
			c.lostBefore[l.ID] = l.Time
		}
		c.stats.Garbage, c.stats.PointsCorrupt = len(c.garbage.objects), found.PointsCorrupt
		return nil
	}}
}
