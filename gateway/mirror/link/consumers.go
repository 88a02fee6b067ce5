package link

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// addConsumers names the groups that were not moved with the producers. Nothing tells their members: they keep reading and committing.
func (m *Manager) addConsumers(ctx context.Context, link *msg.ClusterLink, s *linkapi.Status) {
	copies, originals := map[string]bool{}, map[string]bool{}
	for _, t := range s.Topics {
		if t.Source != nil {
			originals[strings.TrimPrefix(t.Topic, link.Settings.Prefix)] = true
		} else if t.State != linkapi.FailedOver && t.ID != (msg.TopicID{}) && link.Settings.Prefix == "" { // fan-in is there to be read
			copies[t.Topic] = true
		}
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	add := func(r readers, connect func() (*kgo.Client, error)) {
		if len(r.topics) == 0 {
			return
		}
		if err := r.connectAndFind(ctx, connect); err != nil {
			s.Warnings = append(s.Warnings, fmt.Sprintf("the list of consumers that were not moved may be incomplete: %v", err))
		}
		s.Consumers = append(s.Consumers, r.sorted()...)
	}
	add(readers{topics: copies}, m.o.Connect)
	add(readers{topics: originals, inSource: true}, func() (*kgo.Client, error) { return m.connector(link)(ctx) })
}

// markMoved keeps the advice for a failover away from applications that have migrated here. Their groups read copies on purpose.
func (m *Manager) markMoved(ctx context.Context, link *msg.ClusterLink, s *linkapi.Status) {
	if len(s.Consumers) == 0 && !slices.ContainsFunc(s.Topics, func(t linkapi.TopicStatus) bool { return t.Source != nil }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	owners, err := m.owners(ctx, link)
	if err != nil {
		s.Warnings = append(s.Warnings, fmt.Sprintf("it is not known whether applications have migrated here: %v", err))
	}
	s.Consumers = slices.DeleteFunc(s.Consumers, func(c linkapi.Consumer) bool { return !c.InSource && owners.Group(c.Group).Move != nil })
	for n, t := range s.Topics {
		if t.Source != nil {
			s.Topics[n].Application = owners.Application(t.Topic, t.ID)
		}
	}
}

// owners returns what has migrated here from a link's source.
func (m *Manager) owners(ctx context.Context, link *msg.ClusterLink) (owners importer.Ownership, err error) {
	err = m.withStandby(link, func(s *importer.Standby) error {
		moves, err := s.Moves(ctx)
		owners = importer.DecideOwnership(moves, nil)
		return err
	})
	return owners, err
}

// readers collects the groups of a cluster whose members are assigned some topics.
type readers struct {
	topics   map[string]bool
	inSource bool
	groups   map[string]linkapi.Consumer
}

func (r *readers) connectAndFind(ctx context.Context, connect func() (*kgo.Client, error)) error {
	client, err := connect()
	if err != nil {
		return err
	}
	defer client.Close()
	return r.find(ctx, client)
}

func (r *readers) find(ctx context.Context, client *kgo.Client) error {
	r.groups = map[string]linkapi.Consumer{}
	listed, failed := kafkaclient.AllGroups(ctx, client)
	active := map[string][]string{}
	for name, g := range listed {
		if g.State != "Empty" && g.State != "Dead" {
			active[g.ProtocolType] = append(active[g.ProtocolType], name)
		}
	}
	described := anygroup.Describe(ctx, client, active["consumer"], anygroup.Classic, anygroup.Consumer)
	for _, kind := range []string{anygroup.Streams, anygroup.Share} {
		maps.Copy(described, anygroup.Describe(ctx, client, active[kind], kind))
	}
	var withoutMembers []string
	for _, name := range slices.Sorted(maps.Keys(described)) {
		g := described[name]
		if g.Err != nil && !errors.Is(g.Err, kerr.GroupIDNotFound) && !errors.Is(failed, g.Err) {
			failed = errors.Join(failed, g.Err)
		}
		for _, m := range g.Members {
			r.add(name, m.Client, m.Host, m.Assigned.Topics()...)
		}
		if g.Type == anygroup.Share && g.State == "Stable" && len(g.Members) == 0 {
			withoutMembers = append(withoutMembers, name)
		}
	}
	if len(withoutMembers) > 0 {
		failed = errors.Join(failed, r.findWorkers(ctx, client, withoutMembers))
	}
	return failed
}

// findWorkers adds share groups that are stable without members. They have workers over NATS or HTTP, which have no assignment, so the
// topics are those in which the group has start offsets.
func (r *readers) findWorkers(ctx context.Context, client *kgo.Client, groups []string) (failed error) {
	for name, states := range kafkaclient.ReadShareStates(ctx, client, groups) {
		failed = errors.Join(failed, states.Err)
		r.add(name, "workers over NATS or HTTP", "", slices.Collect(maps.Keys(states.Starts))...)
	}
	return failed
}

func (r *readers) add(group, client, host string, topics ...string) {
	if host != "" {
		client += "@" + strings.TrimPrefix(host, "/")
	}
	for _, topic := range topics {
		if c := r.groups[group]; r.topics[topic] {
			c.Topics, c.Clients = append(c.Topics, topic), append(c.Clients, client)
			r.groups[group] = c
		}
	}
}

func (r *readers) sorted() (all []linkapi.Consumer) {
	distinct := func(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
	for _, name := range slices.Sorted(maps.Keys(r.groups)) {
		c := r.groups[name]
		all = append(all, linkapi.Consumer{Group: name, InSource: r.inSource, Topics: distinct(c.Topics), Clients: distinct(c.Clients)})
	}
	return all
}
