package main

import (
	"context"
	"fmt"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/test/bench/trio"
)

// durabilities are those of Troupe's contenders. The name is added to the column's.
var durabilities = []struct {
	name    string
	durable bool
}{{"", true}, {", write.caching", false}}

// open starts the clusters and connects the contenders that the flags select. end closes what was opened, also after an
// error.
func open(ctx context.Context, o options, dir string) (contenders []contender, end func(), err error) {
	var clusters []*trio.Cluster
	var opened []api
	end = func() {
		for _, w := range opened {
			w.close()
		}
		for _, c := range clusters {
			c.Kill()
		}
	}
	for _, s := range []struct {
		name   string
		always bool
	}{{"jetstream, sync always", true}, {"jetstream", false}} {
		if !o.wanted(s.name) {
			continue
		}
		c, err := trio.LaunchJetStream(dir, s.name, trio.Nodes, s.always)
		if c != nil {
			clusters = append(clusters, c)
		}
		if err != nil {
			return contenders, end, err
		}
		w, err := openStreams(ctx, c)
		if err != nil {
			return contenders, end, err
		}
		opened = append(opened, w)
		contenders = append(contenders, contender{s.name, s.always, w, c})
	}
	troupe, err := trio.StartTroupe(ctx, dir, fmt.Sprint("num.partitions=", partitions))
	clusters = append(clusters, troupe)
	if err != nil {
		return contenders, end, err
	}
	for _, own := range troupeAPIs {
		if !o.wanted(own.name) {
			continue
		}
		w, err := own.open(ctx, troupe)
		if err != nil {
			return contenders, end, err
		}
		opened = append(opened, w)
		for _, d := range durabilities {
			contenders = append(contenders, contender{own.name + d.name, d.durable, w, troupe})
		}
	}
	return contenders, end, nil
}

// troupeAPIs are the contenders that use a cluster of Troupe.
var troupeAPIs = []struct {
	name string
	open func(context.Context, *trio.Cluster) (api, error)
}{
	{"troupe nats", func(ctx context.Context, c *trio.Cluster) (api, error) {
		return openSubjects(ctx, c, model.FormatRecords)
	}},
	{"troupe nats, bare", func(ctx context.Context, c *trio.Cluster) (api, error) {
		return openSubjects(ctx, c, model.FormatBare)
	}},
	{"troupe sdk", func(ctx context.Context, c *trio.Cluster) (api, error) { return openMessages(ctx, c) }},
	{"troupe kafka", func(ctx context.Context, c *trio.Cluster) (api, error) { return openTopics(ctx, c) }},
}
