package overview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/anygroup"
)

// ShareType is the type and the protocol type of share groups in Kafka's ListGroups.
const ShareType = anygroup.Share

// ErrNoShareAPI is the cause of errors for requests about share groups that a cluster does not have.
var ErrNoShareAPI = errors.New("share groups need Troupe, or Kafka 4.1")

// ExplainAge replaces the error of a request if a node does not have its API.
func ExplainAge(ctx context.Context, admin *kadm.Client, key kmsg.Key, err error) error {
	if node, lacks := anygroup.NodeWithout(ctx, admin, key, err); lacks {
		return fmt.Errorf("node %d lacks %s: %w", node, key.Name(), ErrNoShareAPI)
	}
	return err
}

// IsShareGroup reports whether a share group exists.
func IsShareGroup(ctx context.Context, admin *kadm.Client, group string) (bool, error) {
	switch err := anygroup.FindShare(ctx, admin, group).Err; {
	case err == nil, errors.Is(err, kerr.TopicAuthorizationFailed):
		return true, nil
	case errors.Is(err, kerr.GroupIDNotFound):
		return false, nil
	default:
		return false, err
	}
}

// shareBatch is how many groups one request asks for.
const shareBatch = 200

// ShareOffsets returns the start offsets and lags of share groups, in the partitions that they have read. Each group has an entry, with
// its error.
func ShareOffsets(ctx context.Context, admin *kadm.Client, groups ...string) kadm.DescribedShareGroupsOffsets {
	all := kadm.DescribedShareGroupsOffsets{}
	for some := range slices.Chunk(groups, shareBatch) {
		described, err := admin.DescribeShareGroupOffsets(ctx, some...)
		err = ExplainAge(ctx, admin, kmsg.DescribeShareGroupOffsets, err)
		for _, name := range some {
			g, found := described[name]
			switch {
			case found:
				g.Err = cmp.Or(g.Err, g.Offsets.Error())
			case len(some) > 1 && errors.Is(err, kerr.GroupAuthorizationFailed): // kadm gives up at the first group that is denied
				g = ShareOffsets(ctx, admin, name)[name]
			default:
				g.Group, g.Err = name, cmp.Or(err, errors.New("the response does not have the group"))
			}
			all[name] = g
		}
	}
	return all
}

// AsCommitted returns start offsets in the form of committed ones.
func AsCommitted(starts kadm.ShareOffsets) kadm.OffsetResponses {
	all := kadm.OffsetResponses{}
	starts.Each(func(o kadm.ShareOffset) {
		if o.StartOffset >= 0 {
			all.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: o.Topic, Partition: o.Partition, At: o.StartOffset, LeaderEpoch: -1}})
		}
	})
	return all
}

// Positions returns the committed offsets of a consumer group, or the start offsets of a share group, and which of them it is.
func Positions(ctx context.Context, admin *kadm.Client, group string) (_ kadm.OffsetResponses, share bool, _ error) {
	committed, err := admin.FetchOffsets(ctx, group)
	if err = cmp.Or(err, committed.Error()); len(committed) > 0 || err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return committed, false, err
	}
	if share, failure := IsShareGroup(ctx, admin, group); !share {
		return committed, false, cmp.Or(err, failure)
	}
	g := ShareOffsets(ctx, admin, group)[group]
	return AsCommitted(g.Offsets), true, g.Err
}

// SetShareStarts sets the start offsets of a share group, which it creates if necessary. The error is NON_EMPTY_GROUP if the group has
// members.
func SetShareStarts(ctx context.Context, admin *kadm.Client, group string, starts kadm.Offsets) error {
	altered, err := anygroup.AtCoordinator(ctx, admin, group, func() (kadm.AlterShareGroupOffsetsResponses, error) {
		return admin.AlterShareGroupOffsets(ctx, group, starts)
	})
	if errors.Is(err, kerr.GroupIDNotFound) {
		return errors.New("a group of another type has this name: delete it, or use another name")
	}
	altered.EachError(func(topic string, partition int32, failure error) {
		err = cmp.Or(err, fmt.Errorf("partition %d of %s: %w", partition, topic, failure))
	})
	return ExplainAge(ctx, admin, kmsg.AlterShareGroupOffsets, err)
}

// ShareLag returns the sum of a share group's lags in a topic, or -1 if one of them is not known.
func ShareLag(partitions map[int32]kadm.ShareOffset) (lag int64) {
	for _, o := range partitions {
		if o.Lag < 0 {
			return -1
		}
		lag += o.Lag
	}
	return lag
}
