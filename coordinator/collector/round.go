package collector

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/points"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/remote"
)

const deletionsPerRound = 1 << 20

// maxDeletions bounds the memory for keys, and leaves the other garbage to later rounds. It grows with the listing, so no rate of garbage
// can outgrow it.
func maxDeletions(listed int) int { return deletionsPerRound + listed/4 }

// maxUnread is the number of manifests from which on they are read before the next point adds its own.
const maxUnread = 16 * requestsAtOnce

// round is one search for garbage, from the end of its listing on.
type round struct {
	began   time.Time
	listing listing
	audit   audit
	// candidates are the listed keys that were garbage in the previous round.
	candidates []string
	// results are the keys of what earlier rounds have handed over.
	results []string
	// terms has the greatest term in each partition's keys. ahead describes a term or an offset that its leader has not reached.
	terms        map[msg.TopicPartition]uint64
	last         map[msg.TopicPartition][]lastKey
	suspects     []suspect
	ahead        string
	claimsListed bool

	reported map[msg.TopicPartition]bool
	uploads  map[uint64]bool
	unread   []remote.Ref
	marked   bool

	// hasPoints is set until the restore points are listed. declared are those that have yet to be read, or as the first expired ones
	// to be deleted. shared are the keys of the last one's manifests.
	hasPoints bool
	declared  []points.Declaration
	expired   int
	overdue   string // see core.overdue
	shared    map[string]bool
	lost      map[msg.TopicPartition]int64 // see core.lost
}

func (c *core) beginRound(now time.Time) *step {
	r := &round{began: now, terms: map[msg.TopicPartition]uint64{}, reported: map[msg.TopicPartition]bool{}, uploads: map[uint64]bool{}}
	r.last = map[msg.TopicPartition][]lastKey{}
	r.audit = audit{listed: r.listing.has, owners: map[string][]msg.TopicPartition{}}
	previous := c.garbage
	return &step{list{"", func(o objects.Info) { r.add(o.Key, o.Size, previous) }}, func(now time.Time) error {
		r.listing.sort()
		r.shared, r.lost = map[string]bool{}, map[msg.TopicPartition]int64{}
		c.round, c.lost = r, r.lost
		if len(r.listing.objects) == 0 && !c.state.Leftovers {
			c.endRound(now)
		}
		return nil
	}}
}

// add takes a listed key. One that no upload has written is left alone: it may be a user's, or a later release's.
func (r *round) add(key string, size int64, garbage *listing) {
	r.hasPoints = r.hasPoints || strings.HasPrefix(key, points.Prefix)
	if isResult(key) && len(r.results) < requestsAtOnce {
		r.results = append(r.results, key)
	}
	k, ok := remote.ParseKey(key)
	if !ok {
		return
	}
	r.listing.add(key, k.Prefix())
	id := msg.TopicPartition{Topic: k.Topic, Partition: k.Partition}
	r.terms[id] = max(r.terms[id], k.Term)
	if !k.OfPoint() && k.String() == key {
		r.last[id] = keepLast(r.last[id], lastKey{k, size})
	}
	if garbage.has(key) && len(r.candidates) < maxDeletions(len(r.listing.objects)) {
		r.candidates = append(r.candidates, key)
	}
}

// onlyReads reports whether the round's result is settled, and merely has to be read from immutable objects. A point that is taken now
// can share no more than one after the round.
func (r *round) onlyReads() bool { return r.marked && !r.hasPoints && r.expired == 0 }

func (c *core) nextOfRound(image *metadata.Image) *step {
	r := c.round
	if r.onlyReads() && len(r.unread) > maxUnread {
		return c.readManifests()
	}
	if r.marked {
		if s := c.nextOfDeclared(); s != nil {
			return s
		}
		return c.readManifests()
	}
	if r.ahead != "" && !c.state.Leftovers {
		if !r.claimsListed { // a copy claims before it writes, and its claim tells the operator that this was no rollback
			r.claimsListed = true
			return c.listClaims()
		}
		return c.suspend(r.ahead)
	}
	if len(r.suspects) > 0 && r.ahead == "" {
		return r.checkSuspects(image)
	}
	if missing := r.unreported(image); len(missing) > 0 {
		return r.requestReports(missing, image)
	}
	state := c.state
	state.Marks++
	state.Leftovers = r.ahead != ""
	return c.change(commit{state, image.NextRaftID()}, func() {
		r.marked = true
		c.keepEntries()
	})
}

// unreported returns partitions that have yet to report. Configs don't tell which have objects: a manifest outlasts tiering.
func (r *round) unreported(image *metadata.Image) (missing []msg.TopicPartition) {
	for _, t := range image.Topics() {
		for p := range t.Partitions {
			id := msg.TopicPartition{Topic: t.ID, Partition: int32(p)}
			if !t.Internal && !r.reported[id] && len(missing) < reportsAtOnce {
				missing = append(missing, id)
			}
		}
	}
	return missing
}

func (r *round) requestReports(partitions []msg.TopicPartition, image *metadata.Image) *step {
	visit := func(of msg.ObjectReport) {
		if _, isOne := remote.ParseKey(of.Upload + "0"); of.Upload != "" && !isOne {
			return // a corrupt replica names all its uploads, as it may lack its last manifest
		}
		r.reported[of.ID] = true
		if of.Upload != "" {
			r.uploads[hash(of.Upload)] = true
		}
		if of.Manifest != "" {
			r.unread = append(r.unread, remote.Ref{Key: of.Manifest, Size: of.ManifestSize})
			r.audit.owners[of.Manifest] = append(r.audit.owners[of.Manifest], of.ID)
		}
		r.addSuspects(of)
		if term := r.terms[of.ID]; term > uint64(of.Epoch) {
			r.ahead = fmt.Sprintf("%s is in leader epoch %d, and has an object of epoch %d: it was rolled back, or a copy has written that",
				describe(image, of.ID), of.Epoch, term)
		}
	}
	return &step{report{partitions, visit}, func(time.Time) error {
		for _, id := range partitions {
			if !r.reported[id] {
				return fmt.Errorf("%s has not reported its objects: it has no leader, or is corrupt", describe(image, id))
			}
		}
		return nil
	}}
}

// describe names a partition that the image has.
func describe(image *metadata.Image, id msg.TopicPartition) string {
	t, _ := image.TopicByID(id.Topic)
	return fmt.Sprintf("partition %d of topic %s", id.Partition, t.Name)
}

func (c *core) readManifests() *step {
	r := c.round
	some := r.unread[:min(len(r.unread), requestsAtOnce)]
	return &step{read{some, r.keep, &r.audit}, func(now time.Time) error {
		r.unread = r.unread[len(some):]
		if len(r.unread) == 0 {
			c.countPointLosses()
		}
		if len(r.unread) == 0 && r.audit.lostManifest != nil {
			return c.abandonRound(now)
		}
		if len(r.unread) == 0 {
			c.endRound(now)
		}
		return nil
	}}
}

func (c *core) endRound(now time.Time) {
	r := c.round
	c.round, c.garbage, c.markedAt = nil, r.listing.rest(r.uploads), now
	c.doomed = slices.DeleteFunc(r.candidates, func(key string) bool { return !c.garbage.has(key) })
	c.stats.Garbage, c.overdue = len(c.garbage.objects), r.overdue
	c.handover = handover{unwritten: c.stats.Garbage > len(c.doomed) || c.overdue != "", outdated: r.results}
	if len(c.doomed) > 0 {
		c.claim = claim{} // another cluster has had the whole grace period to show itself
	}
}
