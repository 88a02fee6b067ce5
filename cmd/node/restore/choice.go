package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/points"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/remote"
)

// choice finds the newest of some points. Their ids have only the time of day of whichever cluster took them, so the greatest one may
// be from an original that has returned, from a copy of its disks, or from a wrong clock. Then the operator has to choose.
type choice struct {
	// topic, unless it is empty, leaves out the points without such a topic. anyID accepts that it was deleted and created again.
	topic string
	anyID bool
	// cluster is the id of the running cluster, which no other one can have succeeded, or empty.
	cluster string
	// flag precedes a point's id in the remedy.
	flag string

	newest *Point
	// histories are runs of points, the newest first. doubt is the first reason not to take newest.
	histories []history
	doubt     string
}

// history is consecutive points that agree in their origin.
type history struct {
	origin
	first, last string
}

type origin struct {
	cluster string
	topic   msg.TopicID
	// ahead means that they have more than the newest point.
	ahead bool
}

// maxListedHistories keeps the error readable if two clusters have taken turns for days.
const maxListedHistories = 10

// list returns the points to choose from.
func (c *choice) list(ctx context.Context, store objects.Store, at At) ([]points.Declaration, error) {
	declared, err := at.List(ctx, store)
	if at != "" {
		err = withRemedy(err, "choose one that `troupe storage points` lists, with "+c.flag+"POINT", kerr.ResourceNotFound)
	}
	return declared, err
}

// choose reads all declared points. It returns nil if none has the topic.
func (c *choice) choose(ctx context.Context, store objects.Store, declared []points.Declaration) (*Point, error) {
	get := remote.From(ctx, store)
	for _, d := range slices.Backward(declared) {
		var p *Point
		described, err := d.Read(get)
		if err == nil {
			p, err = readRoot(get, described)
		}
		switch {
		case err == nil:
			c.add(p)
		case !remote.IsLost(err):
			return nil, withRemedy(err, "choose an earlier one with "+c.flag+"POINT", kerr.UnsupportedVersion)
		case c.newest == nil: // an older one is the operator's choice, as it has fewer records
			return nil, msg.Errorf(kerr.InvalidRecord, "restore point %s is corrupt, so try another with %sPOINT: %v", d.ID, c.flag, err)
		case described.Cluster != "" && described.Cluster != c.histories[len(c.histories)-1].cluster:
			c.extend(d.ID, origin{cluster: described.Cluster})
		}
	}
	return c.newest, c.check()
}

// add takes the next older point.
func (c *choice) add(p *Point) {
	from, topics := origin{cluster: p.Cluster}, p.Topics()
	if c.topic != "" {
		t, exists := p.image.Topic(c.topic)
		if !exists || c.newest != nil && p.excludes(t) {
			return
		}
		from.topic, topics = t.ID, []*metadata.Topic{t}
	}
	c.newest = cmp.Or(c.newest, p)
	switch same := p.Cluster == c.newest.Cluster; {
	case same && p.isAheadOf(c.newest, topics):
		from.ahead = true
		c.doubt = cmp.Or(c.doubt, "an earlier point has more than the last one, as after a rollback or with a wrong clock")
	case !same && (p.Cluster == c.cluster || p.minSchemaID() >= c.newest.minSchemaID()):
		c.doubt = cmp.Or(c.doubt, fmt.Sprintf("cluster %s is not the successor of cluster %s", c.newest.Cluster, p.Cluster))
	case !c.anyID && p != c.newest && from.topic != c.histories[0].topic:
		c.doubt = cmp.Or(c.doubt, fmt.Sprintf("topic %s was deleted and created again", c.topic))
	}
	c.extend(p.ID, from)
}

func (c *choice) extend(point string, from origin) {
	if n := len(c.histories); n > 0 {
		later := &c.histories[n-1]
		if later.origin == from {
			later.first = point
			return
		}
		if later.cluster != from.cluster && slices.ContainsFunc(c.histories, func(h history) bool { return h.cluster == from.cluster }) {
			c.doubt = cmp.Or(c.doubt, "several clusters have taken points in turns")
		}
	}
	c.histories = append(c.histories, history{from, point, point})
}

// isAheadOf reports whether p has partitions or offsets that its cluster had not reached at the other point.
func (p *Point) isAheadOf(other *Point, topics []*metadata.Topic) bool {
	for _, t := range topics {
		for number, theirs := range other.partitions[t.ID] {
			if p.partition(t.ID, int32(number)).End > theirs.End {
				return true
			}
		}
	}
	return p.image.NextRaftID() > other.image.NextRaftID()
}

func (c *choice) check() error {
	if c.doubt == "" {
		return nil
	}
	var list strings.Builder
	for _, h := range c.histories[:min(len(c.histories), maxListedHistories)] {
		fmt.Fprintf(&list, "\n  %s%s: the last of cluster %s", c.flag, h.last, h.cluster)
		if h.topic != (msg.TopicID{}) {
			fmt.Fprintf(&list, " with topic id %s", h.topic)
		}
		fmt.Fprintf(&list, " since %s", h.first)
	}
	return msg.Errorf(kerr.InvalidConfig, "the restore points are not one history: %s; choose one of these, or another that "+
		"`troupe storage points` lists:%s", c.doubt, &list)
}
