package link

import (
	"context"
	"maps"
	"strings"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/importer"
)

// returnedTopic is what was last seen of the original of a topic that has failed over.
type returnedTopic struct {
	msg.ReturnedTopic
	copy      msg.TopicID // that has failed over
	reachable bool
	// end is the sum of its end offsets, and shared are the offsets up to which the copy has its records.
	end    int64
	shared []int64
	// first are its ends when it was first seen, and grown is set while it is open whether the last growth has brought records.
	first []int64
	grown bool
	// storeAt is when to reconcile first with the ledger. It is zero if that was done.
	storeAt time.Time
	// compareAt is when to compare the records next. It is zero if they were compared.
	compareAt time.Time
}

// watchEvery is how often the source is asked for these originals.
const watchEvery = 2 * time.Second

// compareAgainAfter is the pause after a comparison, or an access to the ledger, that has failed.
const compareAgainAfter = 30 * time.Second

// watchSource looks for records that the source has, or gets, in topics that have failed over.
func (r *runner) watchSource(ctx context.Context, link *msg.ClusterLink) {
	var names []string
	for name, t := range link.Topics {
		if t.State == msg.TopicFailedOver {
			names = append(names, strings.TrimPrefix(name, link.Settings.Prefix))
		}
	}
	var source *kadm.Client
	for ok := len(names) > 0; ok; ok = clock.Sleep(ctx, r.manager.clock, watchEvery) {
		if !r.manager.coordinates() {
			continue
		}
		if source == nil {
			if cl, err := r.manager.connector(link)(ctx); err == nil {
				source = kadm.NewClient(cl)
			}
		}
		if ends, topics := sourceEnds(ctx, source, link.SourceCluster, names); ctx.Err() == nil {
			r.noteSource(ctx, link, names, ends, topics)
		}
	}
	if source != nil {
		source.Close()
	}
}

// sourceEnds returns what the source tells of topics. After a failover it is expected to be down, so errors don't count.
func sourceEnds(ctx context.Context, source *kadm.Client, cluster string, topics []string) (kadm.ListedOffsets, kadm.TopicDetails) {
	if source == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	all, err := source.Metadata(ctx, topics...)
	if err != nil || all.Cluster != cluster {
		return nil, nil
	}
	ends, _ := source.ListEndOffsets(ctx, topics...)
	return ends, all.Topics
}

func (r *runner) noteSource(ctx context.Context, link *msg.ClusterLink, names []string, ends kadm.ListedOffsets, topics kadm.TopicDetails) {
	returned, due := map[string]returnedTopic{}, map[string][]int64{}
	for _, name := range names {
		returned[name] = r.observe(link, name, ends[name], msg.TopicID(topics[name].ID))
	}
	r.keepFirstEnds(ctx, link, returned)
	r.findWritten(ctx, link, returned)
	for name, t := range returned {
		if t.reachable && t.shared != nil && !t.compareAt.IsZero() && !t.compareAt.After(r.manager.clock.Now()) {
			due[name] = t.shared
		}
	}
	var again time.Time
	if err := r.manager.confirmShared(ctx, *link, due); err != nil && ctx.Err() == nil {
		r.log.Warn().Err(err).Msg("topics that have failed over can't be compared with the source, which may be further ahead than shown")
		again = r.manager.clock.Now().Add(compareAgainAfter)
	} else if err != nil {
		return
	}
	for name, t := range returned {
		if shared, compared := due[name]; compared {
			t.shared, t.compareAt = shared, again
		}
		t.Ahead, _ = offsetsBeyond(ends[name], t.shared)
		returned[name] = t
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.returned = returned
}

// keepFirstEnds stores the first ends of the originals, or takes those that an earlier coordinator has stored.
func (r *runner) keepFirstEnds(ctx context.Context, link *msg.ClusterLink, returned map[string]returnedTopic) {
	m, prefix := r.manager, link.Settings.Prefix
	due := openedByFailover(m.image(), link)
	maps.DeleteFunc(due, func(name string, _ msg.LinkTopic) bool {
		t := returned[strings.TrimPrefix(name, prefix)]
		return !t.reachable || t.storeAt.IsZero() || t.storeAt.After(m.clock.Now())
	})
	if len(due) == 0 {
		return
	}
	request, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var stored map[string][]int64
	err := m.withStandby(link, func(s *importer.Standby) (err error) {
		if stored, err = s.FirstEnds(request, due); err != nil {
			return err
		}
		fresh := map[string][]int64{}
		for name := range due {
			if t := returned[strings.TrimPrefix(name, prefix)]; stored[name] == nil || sum(stored[name]) > t.end { // it has lost records
				fresh[name], stored[name] = t.first, t.first
			}
		}
		return s.StoreFirstEnds(request, due, fresh)
	})
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		r.log.Warn().Err(err).Msg("the ends of a cluster link's source can't be stored yet, so a restart would forget that it takes writes")
	}
	for name := range due {
		original := strings.TrimPrefix(name, prefix)
		t := returned[original]
		if err != nil {
			t.storeAt = m.clock.Now().Add(compareAgainAfter)
		} else {
			t.first, t.storeAt = stored[name], time.Time{}
			t.grown = !t.Written && t.end > sum(t.first)
		}
		returned[original] = t
	}
}

func sum(offsets []int64) (total int64) {
	for _, offset := range offsets {
		total += offset
	}
	return total
}

// findWritten marks the originals that have grown by records. A source that returns also writes the markers of its open transactions.
// Growth that can't be read counts as records.
func (r *runner) findWritten(ctx context.Context, link *msg.ClusterLink, returned map[string]returnedTopic) {
	grown := map[string][]int64{}
	for name, t := range returned {
		if t.grown && t.reachable {
			grown[name] = t.first
		}
	}
	last, err := r.manager.lastTimestamps(ctx, link, grown)
	if ctx.Err() != nil {
		return
	}
	for name := range grown {
		t := returned[name]
		t.grown, t.Written = false, last[name] != nil || err != nil
		if t.Written {
			t.compareAt = r.manager.clock.Now()
			r.log.Warn().Str("topic", name).Msg("the source of a cluster link takes writes for a topic that has failed over: stop its " +
				"producers, and run `troupe link failback`; if they are to stay there, run `troupe link resume`")
		}
		returned[name] = t
	}
}

// lastTimestamps connects to the source for importer.Importer.LastTimestamps.
func (m *Manager) lastTimestamps(ctx context.Context, link *msg.ClusterLink, from map[string][]int64) (map[string][]int64, error) {
	if len(from) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	i, closeAll, err := m.newImporter(ctx, link, zerolog.Nop())
	if err != nil {
		return nil, err
	}
	defer closeAll()
	return i.LastTimestamps(ctx, from)
}

// observe returns what is known of an original, except for Ahead, once the source has told its id and ends.
func (r *runner) observe(link *msg.ClusterLink, name string, ends map[int32]kadm.ListedOffset, id msg.TopicID) returnedTopic {
	r.mu.Lock()
	before := r.returned[name]
	r.mu.Unlock()
	end, complete := offsetsBeyond(ends, nil)
	if !complete {
		before.reachable = false
		return before
	}
	entry := link.Topics[link.Settings.Prefix+name]
	t, seen := before, before.copy == entry.ID
	t.copy, t.reachable, t.end, t.Written = entry.ID, true, end, seen && before.Written
	t.grown = seen && !t.Written && (before.grown || end > before.end)
	if !seen || end < before.end {
		t.first, t.storeAt = make([]int64, len(ends)), r.manager.clock.Now()
		for p := range t.first {
			t.first[p] = ends[int32(p)].Offset
		}
	}
	if !seen || !before.reachable || end < before.end { // it may have lost records meanwhile
		t.shared, t.compareAt = entry.Shared, r.manager.clock.Now()
	}
	if describeTopic(r.manager.image(), link.Settings.Prefix+name, "").Origin != id {
		t.shared = nil // it was created again
	}
	return t
}

// offsetsBeyond counts the offsets after the shared ones. complete is false unless all partitions have told their end.
func offsetsBeyond(ends map[int32]kadm.ListedOffset, shared []int64) (ahead int64, complete bool) {
	for p, end := range ends {
		if end.Err != nil {
			return 0, false
		}
		if int(p) < len(shared) {
			end.Offset -= shared[p]
		}
		ahead += max(end.Offset, 0)
	}
	return ahead, len(ends) > 0
}
