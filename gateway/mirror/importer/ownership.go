package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
)

// Ownership has the topics, groups and transactional ids of a source that belong to this cluster. Cleaning up or fencing them in the
// source must not change them here.
type Ownership map[resource]Owner

type resource struct {
	kind kmsg.ACLResourceType
	name string
}

const topicResource, groupResource, transactionResource = kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup,
	kmsg.ACLResourceTypeTransactionalId

// Owner says why a resource belongs to this cluster. The zero value stands for the source.
type Owner struct {
	// Move is the application with which it has left the source, or nil.
	Move *Move
	// Open is set for a copy that takes producers.
	Open bool
}

// DecideOwnership is the one place that says who owns what. opened are the copies that a move, a failover or the end of an import has
// opened. A move owns names, so a topic stays its own when it is deleted or created again.
func DecideOwnership(moves []Move, opened []string) Ownership {
	o := Ownership{}
	for n := range moves {
		if move := &moves[n]; move.State != MovedBack {
			for _, r := range move.resources() {
				if !o[r].hasACLs() { // two applications can share a transactional id
					o[r] = Owner{Move: move}
				}
			}
		}
	}
	for _, name := range opened {
		o[resource{topicResource, name}] = Owner{Move: o.Topic(name).Move, Open: true}
	}
	return o
}

func (m *Move) resources() (all []resource) {
	for kind, names := range (owned{topicResource: append(sortedKeys(m.Topics), m.Deleted...), groupResource: m.Groups,
		transactionResource: m.TransactionalIDs}) {
		for _, name := range names {
			all = append(all, resource{kind, name})
		}
	}
	return all
}

// Topic returns the owner of a topic.
func (o Ownership) Topic(name string) Owner { return o[resource{topicResource, name}] }

// Group returns the owner of a group.
func (o Ownership) Group(name string) Owner { return o[resource{groupResource, name}] }

// Application returns the name of the application that has moved with the topic of this id, or "".
func (o Ownership) Application(topic string, id msg.TopicID) string {
	if move := o.Topic(topic).Move; move != nil && move.Topics[topic].ID == id {
		return move.Name
	}
	return ""
}

// hasACLs is false while a move can still fail.
func (o Owner) hasACLs() bool { return o.Open || o.Move != nil && o.Move.State != Moving }

// forbidsCopy is false once the source has got the application back.
func (o Owner) forbidsCopy() bool { return o.Move != nil && o.Move.State != Rewinding }

// ownership knows of no moves if the user of an import may not read them.
func (i *Importer) ownership(ctx context.Context, opened []string) (Ownership, error) {
	moves, err := i.Moves(ctx)
	if err != nil && !isDenial(err) {
		return nil, err
	}
	return DecideOwnership(moves, opened), nil
}

func (i *Importer) openedTopics(ctx context.Context) ([]string, error) {
	if i.Link != nil {
		return i.Link.Opened(), nil
	}
	return i.copiesIn(ctx, Finished, true)
}

// IsOpened reports whether a topic with these overrides is a former copy from a cluster.
func IsOpened(overrides map[string]string, sourceCluster string) bool {
	cluster, _, isCopy := strings.Cut(overrides[sourceConfig], "/")
	return isCopy && stateOf(cluster, overrides[storedConfig], sourceCluster) == Finished
}

// copiesIn returns the source's topics that are in a state here, whether they are selected or not.
func (i *Importer) copiesIn(ctx context.Context, state State, withLinked bool) ([]string, error) {
	here, err := view(ctx, i.to, i.Target, func(t kadm.TopicDetail) bool { return !isInternal(t) })
	if err != nil {
		return nil, fmt.Errorf("looking at the topics of this cluster: %w", err)
	}
	return slices.DeleteFunc(here.topics.Names(), func(name string) bool {
		cluster, _, _ := strings.Cut(here.own(name, sourceConfig), "/")
		return stateOf(cluster, here.own(name, storedConfig), i.sourceCluster) != state ||
			!withLinked && here.own(name, msg.LinkNameConfig) != ""
	}), nil
}

// withoutMoved leaves out the moved topics that were deleted here, or that a link has not opened itself. Their originals are stale. moved
// describes them.
func (i *Importer) withoutMoved(ctx context.Context, plans []plan) (kept []plan, moved []string) {
	load := sync.OnceValues(func() (Ownership, error) { return i.ownership(ctx, nil) })
	var lines []string
	for _, p := range plans {
		mayHaveMoved := p.state == Missing || p.state == Unrelated || p.state == Finished && i.Link != nil
		if !mayHaveMoved || i.here("") != "" {
			kept = append(kept, p)
			continue
		}
		switch o, err := load(); {
		case err != nil:
			kept = append(kept, plan{name: p.name, err: fmt.Errorf("looking up whether topic %s has moved here: %w", p.name, err)})
		case o.Topic(p.name).forbidsCopy():
			i.forget(p.name)
			application := o.Topic(p.name).Move.Name
			moved = append(moved, fmt.Sprintf("%s, which has moved here with application %s", p.name, application))
			if p.state != Finished {
				lines = append(lines, fmt.Sprintf("topic %s is not copied again, as it has moved here with application %s", p.name,
					application))
			}
		default:
			kept = append(kept, p)
		}
	}
	i.warn("moved topics", lines...)
	return kept, moved
}

// loadMovedGroups updates what copiesGroup knows. A move restarts a link's importers, so these can go on without the ledger once they
// have read it.
func (i *Importer) loadMovedGroups(ctx context.Context) error {
	moves, err := i.Moves(ctx)
	if isDenial(err) || err != nil && i.Link != nil && i.movedGroups.Load() != nil {
		return nil
	}
	if err == nil {
		i.movedGroups.Store(new(DecideOwnership(moves, nil)))
	}
	return err
}

func (i *Importer) hasMoved(group string) bool {
	moved := i.movedGroups.Load()
	return moved != nil && moved.Group(group).Move != nil && i.here("") == ""
}

// StaleGroups returns the stopped groups that are further in the source, in copies that still follow it.
func (i *Importer) StaleGroups(ctx context.Context) (stale []string, _ error) {
	if !i.Offsets {
		return nil, nil
	}
	following, err := i.copiesIn(ctx, Importing, true)
	if len(following) == 0 {
		return nil, err
	}
	found, unread := i.sourceOffsets(ctx, func(topic string) bool { return slices.Contains(following, topic) })
	all, err := i.compareOffsets(ctx, found)
	for _, c := range all {
		if c.Here < c.Source && !slices.Contains(found.active, c.Group) {
			stale = append(stale, c.Group)
		}
	}
	return slices.Compact(stale), errors.Join(unread, err)
}
