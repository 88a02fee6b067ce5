package importer

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/msg"
)

// A group of the source that has no note in a topic has not read it there, so a failover deletes its offsets here. But a note is also
// deleted once its group is set back. To tell these apart, the ledger has an entry "TIME GROUP" for each group that the failover of that
// time has dealt with, and an entry "TIME" once it has dealt with all. They are written before the notes are deleted, and read after the
// notes. A group with an entry still counts as the source's when more topics fail over.
const setBackKind = "set back"

// setBackPrefix has the link's name, or another link of the same source would take these entries for those of its older failovers.
func (s *Standby) setBackPrefix() string {
	return rulePrefix(setBackKind, s.i.sourceCluster) + s.i.Link.Name + " "
}

// setBackPlan is what remains to be done after failovers.
type setBackPlan struct {
	Failover
	notes  notes
	copied map[sharePlace][]mark
	// groups tells for each group that is due whether it is a share group.
	groups map[string]bool
	// entries are those of setBackKind. The value of a group's is "true" for a share group.
	entries map[string]string
	// times are those of the failovers, as in the entries.
	times map[string]bool
}

func failoverKey(t msg.LinkTopic) string { return strconv.FormatInt(t.FailoverTime, 10) }

func (s *Standby) planSetBack(ctx context.Context, f Failover) (_ *setBackPlan, err error) {
	p := &setBackPlan{Failover: f, groups: map[string]bool{}, times: map[string]bool{}}
	ids := map[string]msg.TopicID{}
	maps.Copy(ids, f.Copies)
	for name, t := range f.Opened {
		ids[name], p.times[failoverKey(t)] = t.ID, true
	}
	if p.notes, err = s.notesOf(ctx, ids); err != nil {
		return nil, err
	}
	if p.entries, err = s.i.ledger.below(ctx, s.setBackPrefix()); err != nil {
		return nil, err
	}
	for key, share := range p.entries {
		if time, group, ofGroup := strings.Cut(key, " "); ofGroup && p.times[time] && p.isDue(group) {
			p.groups[group] = share == "true"
		}
	}
	for of, n := range p.notes {
		if _, opened := f.Opened[of.topic]; opened || p.isDue(of.group) {
			p.groups[of.group] = n.Share
		}
	}
	if len(p.groups) == 0 {
		return p, nil
	}
	p.copied, err = s.i.copiedOffsets(ctx)
	err = errors.Join(err, s.i.loadMovedGroups(ctx))
	maps.DeleteFunc(p.groups, func(group string, _ bool) bool {
		return !s.i.copiesGroup(group) || strings.HasPrefix(group, msg.DelayGroupPrefix) // no test has that id, and the scheduler has begun
	})
	return p, err
}

func (p *setBackPlan) isDone(time, group string) bool {
	return p.entries[time] != "" || p.entries[time+" "+group] != ""
}

// isDue reports whether one of the failovers has not dealt with a group yet.
func (p *setBackPlan) isDue(group string) bool {
	for time := range p.times {
		if !p.isDone(time, group) {
			return true
		}
	}
	return false
}

// noteOf returns the offsets that a group is to have in an opened topic, or nil if it keeps those here. In a topic without a note, it keeps
// only what the link has copied earlier.
func (p *setBackPlan) noteOf(of groupTopic, here map[int32]kadm.OffsetResponse) *note {
	opened := p.Opened[of.topic]
	if n := p.notes[of]; n != nil || len(here) == 0 || p.isDone(failoverKey(opened), of.group) {
		return n
	}
	n := &note{Copy: opened.ID, Share: p.groups[of.group], Offsets: map[int32]int64{}}
	for partition, o := range here {
		if slices.Contains(p.copied[sharePlace{of.group, place{of.topic, partition}}], markOf(o.At, o.Metadata)) {
			n.Offsets[partition] = o.At
		}
	}
	return n
}

// recordSetBack stores which groups are done, and then the notes that have changed. It forgets the groups of older failovers.
func (s *Standby) recordSetBack(ctx context.Context, p *setBackPlan, done []string, changed notes) error {
	if all, err := s.i.ledger.load(ctx); len(all) == 0 { // a failover does not depend on creating the ledger
		return err
	}
	prefix, entries := s.setBackPrefix(), map[string]string{}
	oldest := sortedKeys(p.times)[0]
	for key := range p.entries {
		if time, _, ofGroup := strings.Cut(key, " "); ofGroup && time < oldest && p.entries[time] != "" {
			entries[prefix+key] = ""
		}
	}
	waiting := maps.Clone(changed)
	maps.DeleteFunc(waiting, func(_ groupTopic, n *note) bool { return n == nil })
	maps.DeleteFunc(changed, func(_ groupTopic, n *note) bool { return n != nil })
	for time := range p.times {
		for _, group := range done {
			if !p.isDone(time, group) {
				entries[prefix+time+" "+group] = strconv.FormatBool(p.groups[group])
			}
		}
		if len(done) == len(p.groups) && p.entries[time] == "" {
			entries[prefix+time] = "done"
		}
	}
	if err := s.i.storeNotes(ctx, waiting); err != nil {
		return err
	}
	if err := s.i.ledger.store(ctx, entries); err != nil {
		return err
	}
	return s.i.storeNotes(ctx, changed)
}
