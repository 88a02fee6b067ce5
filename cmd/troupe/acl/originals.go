package acl

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// findOriginals returns the topics whose DENYs also apply to a resource. After an error, some may be missing.
func findOriginals(ctx context.Context, cl *kgo.Client, asked msg.ACL, acls []msg.ACL) (_ auth.Originals, failed error) {
	deniesTopics := func(a msg.ACL) bool { return a.Permission == msg.DenyPermission && a.Resource == msg.TopicACLResource }
	if asked.Resource != msg.TopicACLResource || !slices.ContainsFunc(acls, deniesTopics) || !msg.ValidTopicName(asked.Name) {
		return auth.Originals{}, nil
	}
	originals := auth.OriginalsOf(asked.Name, func(t msg.ResourceType, name string) map[string]string {
		values, err := configsOf(ctx, cl, t, name)
		if !errors.Is(err, kerr.UnknownTopicOrPartition) {
			failed = errors.Join(failed, err)
		}
		return values
	})
	return originals, failed
}

func configsOf(ctx context.Context, cl *kgo.Client, t msg.ResourceType, name string) (map[string]string, error) {
	if t == msg.GroupResource {
		return kafkaclient.OwnConfigsOfGroup(ctx, cl, name)
	}
	described, err := kafkaclient.ConfigsOfTopic(ctx, kadm.NewClient(cl), name)
	values := map[string]string{}
	for key, c := range described {
		values[key] = c.MaybeValue()
	}
	return values, err
}
