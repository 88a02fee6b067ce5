package clusterview

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// View is the state of the cluster at one moment, as its nodes report it.
type View struct{ overview.Cluster }

// ErrHiddenTopics is the reason why a command can't tell what it is asked.
var ErrHiddenTopics = errors.New("ACLs hide topics from you, and you need Describe on them: `troupe acl add USER describe --topic '*'`")

// HidesTopics reports whether there are topics that the user may not describe.
func (v *View) HidesTopics() bool { return len(v.Hidden) > 0 || v.Uncounted }

// Fetch collects the state of the cluster.
func Fetch(ctx context.Context, o *cli.Operator, client *kgo.Client) (*View, error) {
	v, err := FetchPartial(ctx, o, client)
	if err == nil && v.Refused != nil {
		return nil, v.Refused
	}
	return v, err
}

// FetchPartial is view without what the user lacks the permission to see.
func FetchPartial(ctx context.Context, o *cli.Operator, client *kgo.Client) (*View, error) {
	seen, err := overview.Collect(ctx, client, o.Timeout)
	if err != nil {
		return nil, err
	}
	v := &View{*seen}
	if v.Refused == nil {
		lookAtChanges(ctx, o, v)
	}
	return v, nil
}

// lookAtChanges adds whether nodes are sick, draining or leaving, which only the HTTP endpoint reports. If it can't be
// reached, that is left out.
func lookAtChanges(ctx context.Context, o *cli.Operator, v *View) {
	o.KnownCluster = v.ID
	nodes, err := o.API().Nodes(ctx)
	if err != nil {
		o.Listener.Chosen = o.Listener.Chosen && o.Listener.Failed == nil // a watch looks for the listener again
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

// UnledSays describes a cluster whose metadata log has no leader that responds.
const UnledSays = "no leader of the metadata log responds: without a majority of its voters, nothing can be changed and no node can start"

func (v *View) FindPartition(p Partition) (kmsg.MetadataResponseTopicPartition, bool) {
	for _, t := range v.Topics {
		for _, metadata := range t.Partitions {
			if *t.Topic == p.Topic && metadata.Partition == p.Partition {
				return metadata, true
			}
		}
	}
	return kmsg.MetadataResponseTopicPartition{}, false
}
