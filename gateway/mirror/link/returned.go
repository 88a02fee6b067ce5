package link

import (
	"context"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// returnedTopic is what was last seen of the original of a topic that has failed over.
type returnedTopic struct {
	msg.ReturnedTopic
	copy      msg.TopicID // that has failed over
	reachable bool
}

// watchEvery is how often the source is asked for these originals.
const watchEvery = 2 * time.Second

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
			r.noteSource(link, names, ends, topics)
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

func (r *runner) noteSource(link *msg.ClusterLink, names []string, ends kadm.ListedOffsets, topics kadm.TopicDetails) {
	r.mu.Lock()
	defer r.mu.Unlock()
	returned := map[string]returnedTopic{}
	for _, name := range names {
		entry := link.Topics[link.Settings.Prefix+name]
		before, seen := r.returned[name]
		seen = seen && before.copy == entry.ID
		if describeTopic(r.manager.image(), link.Settings.Prefix+name, "").Origin != msg.TopicID(topics[name].ID) {
			entry.Shared = nil // it was created again
		}
		ahead, complete := offsetsBeyond(ends[name], entry.Shared)
		if !complete {
			if before.reachable = false; seen {
				returned[name] = before
			}
			continue
		}
		now := msg.ReturnedTopic{Ahead: ahead, Written: seen && (before.Written || ahead > before.Ahead)}
		if now.Written && !before.Written {
			r.log.Warn().Str("topic", name).Msg("the source of a cluster link takes writes for a topic that has failed over: stop its " +
				"producers, and run `troupe link failback`")
		}
		returned[name] = returnedTopic{now, entry.ID, true}
	}
	r.returned = returned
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
