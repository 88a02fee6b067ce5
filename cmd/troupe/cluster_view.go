package main

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/overview"
)

// clusterView is the state of the cluster at one moment, as its nodes report it.
type clusterView struct{ overview.Cluster }

// errHiddenTopics is the reason why a command can't tell what it is asked.
var errHiddenTopics = errors.New("ACLs hide topics from you, and you need Describe on them: `troupe acl add USER describe --topic '*'`")

// hidesTopics reports whether there are topics that the user may not describe.
func (v *clusterView) hidesTopics() bool { return len(v.Hidden) > 0 || v.Uncounted }

// view collects the state of the cluster.
func (o *operator) view(ctx context.Context, client *kgo.Client) (*clusterView, error) {
	v, err := o.partialView(ctx, client)
	if err == nil && v.Refused != nil {
		return nil, v.Refused
	}
	return v, err
}

// partialView is view without what the user lacks the permission to see.
func (o *operator) partialView(ctx context.Context, client *kgo.Client) (*clusterView, error) {
	seen, err := overview.Collect(ctx, client, o.timeout)
	if err != nil {
		return nil, err
	}
	v := &clusterView{*seen}
	if v.Refused == nil {
		o.lookAtChanges(ctx, v)
	}
	return v, nil
}

// lookAtChanges adds whether nodes are sick, draining or leaving, which only the HTTP endpoint reports. If it can't be
// reached, that is left out.
func (o *operator) lookAtChanges(ctx context.Context, v *clusterView) {
	o.knownCluster = v.ID
	nodes, err := o.api().Nodes(ctx)
	if err != nil {
		o.listener.chosen = o.listener.chosen && o.listener.failed == nil // a watch looks for the listener again
		v.HealthUnknown = err.Error()
		return
	}
	for _, reported := range nodes {
		n := v.Node(reported.ID)
		if n == nil {
			continue
		}
		n.Sick, n.ClockUnconfirmed, n.Corrupt = reported.Sick, reported.ClockUnconfirmed, reported.Corrupt
		switch {
		case reported.Leaving:
			n.State += ", leaving"
		case reported.Draining:
			n.State += ", draining"
		}
	}
}
