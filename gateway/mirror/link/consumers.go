package link

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/ops/overview"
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
		client, err := connect()
		if err == nil {
			defer client.Close()
			err = r.find(ctx, kadm.NewClient(client))
		}
		if err != nil {
			s.Warnings = append(s.Warnings, fmt.Sprintf("the list of consumers that were not moved may be incomplete: %v", err))
		}
		s.Consumers = append(s.Consumers, r.sorted()...)
	}
	add(readers{topics: copies}, m.o.Connect)
	add(readers{topics: originals, inSource: true}, func() (*kgo.Client, error) { return m.connector(link)(ctx) })
}

// readers collects the groups of a cluster whose members are assigned some topics.
type readers struct {
	topics   map[string]bool
	inSource bool
	groups   map[string]linkapi.Consumer
}

func (r *readers) find(ctx context.Context, admin *kadm.Client) error {
	r.groups = map[string]linkapi.Consumer{}
	listed, failed := admin.ListGroups(ctx)
	active := map[string][]string{}
	for name, g := range listed {
		if g.State != "Empty" && g.State != "Dead" {
			active[g.ProtocolType] = append(active[g.ProtocolType], name)
		}
	}
	names := active["consumer"]
	if len(names) > 0 {
		classic, err := admin.DescribeGroups(ctx, names...)
		failed = errors.Join(failed, err)
		for name, g := range classic {
			for _, m := range g.Members {
				if assigned, ok := m.Assigned.AsConsumer(); ok {
					for _, t := range assigned.Topics {
						r.add(name, m.ClientID, m.ClientHost, t.Topic)
					}
				}
			}
		}
		names = slices.DeleteFunc(names, func(name string) bool { return classic[name].Err == nil && classic[name].State != "Dead" })
	}
	if len(names) > 0 { // they have the protocol of Kafka 4.0
		described, err := admin.DescribeConsumerGroups(ctx, names...)
		failed = errors.Join(failed, err)
		for name, g := range described {
			for _, m := range g.Members {
				r.add(name, m.ClientID, m.ClientHost, m.Assignment.Topics()...)
			}
		}
	}
	if names := active[overview.ShareType]; len(names) > 0 {
		described, err := admin.DescribeShareGroups(ctx, names...)
		failed = errors.Join(failed, err)
		for name, g := range described {
			for _, m := range g.Members {
				r.add(name, m.ClientID, m.ClientHost, m.Assignment.Topics()...)
			}
		}
	}
	return failed
}

func (r *readers) add(group, client, host string, topics ...string) {
	for _, topic := range topics {
		if c := r.groups[group]; r.topics[topic] {
			c.Topics, c.Clients = append(c.Topics, topic), append(c.Clients, client+"@"+strings.TrimPrefix(host, "/"))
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
