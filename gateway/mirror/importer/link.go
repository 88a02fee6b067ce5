package importer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// Link makes an Importer one node's part of a cluster link. It copies the partitions that this node leads. One node coordinates: it also
// creates topics, follows their configs, and copies offsets, ACLs, quotas and users. For a moment there may be two, which does no harm.
type Link struct {
	Name string
	// Prefix precedes the names of the copies.
	Prefix string
	// SourceCluster is the id that the source must have, or "" for any.
	SourceCluster string
	Node          int32
	Coordinates   func() bool
	// Progress returns that of all nodes.
	Progress func() []msg.CopyProgress
	// Copies returns the topics that the link has copies of, by their names in the source.
	Copies func() []string
	// Opened returns the topics for which IsOpened holds, whichever link or import has copied them.
	Opened func() []string
	// Rewound has the offsets to which topics were rewound, by their names in the source.
	Rewound map[string][]int64
	// Encrypted is set if the connections to the source use TLS.
	Encrypted bool
	Users     UserStore
	// Filter is what the link selects, whatever the state of its topics.
	Filter Filter
	// OffsetsRetention returns this cluster's offsets.retention.minutes.
	OffsetsRetention func() time.Duration
}

// returning is the state of a topic that the source has copied from this cluster. Copying it would close a cycle.
const returning State = "returning"

// here returns the name of a topic's copy.
func (i *Importer) here(topic string) string {
	if i.Link == nil {
		return topic
	}
	return i.Link.Prefix + topic
}

func (i *Importer) coordinates() bool { return i.Link == nil || i.Link.Coordinates() }

// SourceCluster returns the id of the source.
func (i *Importer) SourceCluster() string { return i.sourceCluster }

// planLink completes a plan for a link.
func (i *Importer) planLink(p *plan, from, to *clusterView) {
	if from.own(p.name, storedConfig) == "true" {
		origin, _, _ := strings.Cut(from.own(p.name, sourceConfig), "/")
		p.path = slices.DeleteFunc(strings.Split(from.own(p.name, msg.LinkPathConfig), ","), func(id string) bool { return id == "" })
		p.closed = p.state == Importing && origin == i.targetCluster
		if p.state != Importing && (origin == i.targetCluster || slices.Contains(p.path, i.targetCluster)) {
			p.state = returning
		}
	}
	p.path = append(p.path, i.sourceCluster)
	switch {
	case p.state == Unrelated && strings.HasPrefix(to.own(i.here(p.name), sourceConfig), i.sourceCluster+"/"):
		p.conflict = fmt.Errorf("topic %s was deleted and created again in the source; fork the copy if you need its records, and "+
			"delete it: the new topic is copied then", p.name)
	case p.state == Finished:
		p.conflict = fmt.Errorf("topic %s was opened to producers here, and may have records that the source lacks; exclude it, or give "+
			"the link a prefix; only if its producers are back in the source, fork it and then delete it", i.here(p.name))
	case p.state == Unrelated:
		p.conflict = fmt.Errorf("topic %s exists here, and is no read-only copy of that of the source; exclude it, give the link a "+
			"prefix, or fork it if you need its records and delete it here", i.here(p.name))
	}
}

// verdicts are what a refresh has found out about the topics of a link.
type verdicts struct {
	failures map[string]string
	skipped  []string
}

var errClosedSource = errors.New("a switchover has closed it, and NO CLUSTER TAKES PRODUCERS; unless `troupe link switchover` is " +
	"running, run it again, with or without --cancel")

// judgeTopics records which topics the link can't copy. Their copies stay as they are.
func (i *Importer) judgeTopics(ctx context.Context, plans []plan) (failed error) {
	v, listed := verdicts{failures: map[string]string{}}, map[string]bool{}
	for _, p := range plans {
		listed[p.name] = true
		if err := p.obstacle(); err != nil {
			v.failures[p.name] = err.Error()
		} else if p.state == returning {
			v.skipped = append(v.skipped, p.name)
		}
	}
	var closed error
	if slices.ContainsFunc(plans, func(p plan) bool { return p.closed }) {
		closed = errClosedSource
	}
	i.problem("the source", closed)
	for _, t := range i.copied() {
		if !listed[t.name] {
			i.forget(t.name)
		}
	}
	for _, name := range i.Link.Copies() {
		if listed[name] || !i.coordinates() {
			continue
		}
		if !i.Selected(name) {
			v.failures[name] = "the link no longer selects the topic; delete the copy, or open it with `troupe link failover --topic`"
		} else if absent, err := i.sourceLacks(ctx, name); absent {
			v.failures[name] = "the topic was deleted in the source; delete the copy, or open it with `troupe link failover --topic`"
		} else if err != nil {
			v.failures[name], failed = err.Error(), errors.Join(failed, err)
		}
	}
	i.verdicts.Store(&v)
	return failed
}

// Report returns what this node knows of a link.
func (i *Importer) Report() msg.LinkReport {
	r := msg.LinkReport{Partitions: i.progress(), Problems: i.lastingProblems()}
	if listed := i.listed.Load(); listed != nil {
		r.TopicsAge = new(i.Clock.Now().Sub(*listed))
	}
	if v := i.verdicts.Load(); v != nil && i.coordinates() {
		r.Failures, r.Skipped, r.Warnings = maps.Clone(v.failures), v.skipped, i.allWarnings()
	}
	if waiting := i.pending.Load(); waiting != nil && i.Clock.Now().Sub(waiting.taken) >= problemAge {
		if at := waiting.waitsFor.Load(); at != nil {
			r.Problems = append(r.Problems, fmt.Sprintf("the offsets of groups are copied when %s has caught up", *at))
		}
	}
	return r
}

// Planned is a topic that a link selects.
type Planned struct {
	Topic      string
	Partitions int
	// Returning is set if the source has copied it from this cluster, and Owner is the link that has copied it here.
	Returning bool
	Owner     string
	// Closed is set if a switchover has closed the original of a copy.
	Closed bool
	// CompactedOnlyHere is set if the copy's cleanup.policy removes records that the original keeps.
	CompactedOnlyHere bool
	// Origin and Path are the import.source and the link.path of its copy.
	Origin string
	Path   []string
	// Unreadable is why the source does not describe it, and Obstacle why it can't be copied, for any reason.
	Unreadable, Obstacle error
}

func compactsOnlyHere(d ConfigDifference) bool {
	return d.Config == cleanupPolicy && strings.Contains(d.Here, "compact") && !strings.Contains(d.Source, "compact")
}

// Plan returns what a link would copy, and notes on what it may miss. It changes nothing.
func (i *Importer) Plan(ctx context.Context) (all []Planned, notes []string, err error) {
	plans, err := i.planAll(ctx)
	if err != nil {
		return nil, nil, err
	}
	plans, notes = i.withoutMoved(ctx, plans)
	for _, p := range plans {
		all = append(all, Planned{Topic: p.name, Partitions: len(p.from.Partitions), Returning: p.state == returning, Owner: p.owner,
			Closed: p.closed, Origin: p.origin, Path: p.path, Unreadable: p.err, Obstacle: p.obstacle(),
			CompactedOnlyHere: slices.ContainsFunc(p.differ, compactsOnlyHere)})
		for _, lost := range p.lost {
			notes = append(notes, fmt.Sprintf("the config %s of %s", lost, p.name))
		}
	}
	return all, slices.Concat(notes, i.unlisted(ctx), i.uncopiedUsers(ctx)), nil
}
