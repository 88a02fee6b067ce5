package overview

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
)

func (v *Cluster) lookAtPartitions(ctx context.Context, source kmsg.Requestor) error {
	req := kmsg.NewPtrMetadataRequest()
	req.UnknownTags.Set(model.HiddenTag, nil)
	resp, err := req.RequestWith(ctx, source)
	if err != nil {
		return fmt.Errorf("requesting the partitions: %w", err)
	}
	for _, t := range resp.Topics {
		if IsHidden(*t.Topic) {
			v.Hidden = append(v.Hidden, t)
		} else {
			v.Topics = append(v.Topics, t)
		}
	}
	sort.Slice(v.Topics, func(i, j int) bool { return *v.Topics[i].Topic < *v.Topics[j].Topic })
	for _, t := range v.Topics {
		sort.Slice(t.Partitions, func(i, j int) bool { return t.Partitions[i].Partition < t.Partitions[j].Partition })
	}
	return nil
}

// IsHidden reports whether a name is the placeholder of a topic that the client may not describe.
func IsHidden(topic string) bool { return strings.HasPrefix(topic, model.HiddenTopicPrefix) }

// AllTopics returns Topics and Hidden. Every conclusion about a node or the cluster needs both.
func (v *Cluster) AllTopics() []kmsg.MetadataResponseTopic {
	return append(slices.Clip(v.Topics), v.Hidden...)
}

func (v *Cluster) count(p kmsg.MetadataResponseTopicPartition) {
	v.Partitions++
	if p.Leader < 0 {
		v.Leaderless++
	}
	if slices.ContainsFunc(p.Replicas, func(r int32) bool { return !slices.Contains(p.ISR, r) }) {
		v.UnderReplicated++
	}
	for _, r := range p.Replicas {
		if n := v.Node(r); n != nil {
			n.Replicas++
		}
	}
	if n := v.Node(p.Leader); n != nil {
		n.Leads++
	}
}

// hasDeniedReplica looks for a hidden topic among the replicas that the nodes have reported, which ACLs on topics don't filter.
func (v *Cluster) hasDeniedReplica(ctx context.Context, source kmsg.Requestor) bool {
	checked := make(map[string]bool, len(v.Topics))
	for _, t := range v.Topics {
		checked[*t.Topic] = true
	}
	for r := range v.Sizes {
		if checked[r.Topic] {
			continue
		}
		checked[r.Topic] = true // it may only be new
		resp, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &r.Topic}}}).RequestWith(ctx, source)
		if err == nil && len(resp.Topics) == 1 && resp.Topics[0].ErrorCode == kerr.TopicAuthorizationFailed.Code {
			return true
		}
	}
	return false
}
