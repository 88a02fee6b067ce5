package waves

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// These checks find what the source would reject, before a topic is closed. None of them writes there.

// checkSourceGroups finds a denial before records are written. A heartbeat without a member needs the permission of a commit, also if the
// group does not exist, and changes nothing.
func (d *departure) checkSourceGroups(ctx context.Context) (obstacles []string, _ error) {
	groups := slices.Clone(d.usage.Groups)
	if len(d.usage.Topics) > 0 {
		groups = append(groups, d.progressID())
	}
	for _, name := range groups {
		r, err := (&kmsg.HeartbeatRequest{Group: name}).RequestWith(ctx, d.source.client)
		if err == nil {
			err = kerr.ErrorForCode(r.ErrorCode)
		}
		if errors.Is(err, kerr.GroupAuthorizationFailed) {
			obstacles = append(obstacles, fmt.Sprintf("the source denies the user of --from-config Read on group %q: grant it", name))
		}
	}
	return obstacles, ctx.Err()
}

// checkSourceInput checks the topics of the groups' offsets, as a commit needs Read on them, too.
func (d *departure) checkSourceInput(ctx context.Context) (obstacles []string, _ error) {
	for _, name := range slices.Concat(d.usage.Topics, d.following(inputOf(d.usage, d.seen.groups))) {
		described, err := d.source.admin.ListTopics(kadm.WithAuthorizedOps(ctx), name)
		if err != nil {
			return nil, fmt.Errorf("describing topic %s in the source: %w", name, err)
		}
		if denies(described[name], kadm.OpRead) {
			obstacles = append(obstacles, fmt.Sprintf("the source denies the user of --from-config Read on topic %s: grant it", name))
		}
	}
	return obstacles, nil
}

func denies(t kadm.TopicDetail, op kadm.ACLOperation) bool {
	return len(t.AuthorizedOperations) > 0 && !slices.Contains(t.AuthorizedOperations, op)
}

// checkTransactions sends the coordinator a request of a producer that does not exist. Unlike starting one, that fences no other run.
func (d *departure) checkTransactions(ctx context.Context) ([]string, error) {
	if len(d.usage.Topics) == 0 {
		return nil, nil
	}
	q := kmsg.AddOffsetsToTxnRequest{TransactionalID: d.progressID(), ProducerID: math.MaxInt64, Group: d.progressID()}
	var err error
	for late := d.Clusters.Clock.Now().Add(coordinatorPatience); ; {
		var r *kmsg.AddOffsetsToTxnResponse
		r, err = q.RequestWith(ctx, d.source.client)
		if err == nil {
			err = kerr.ErrorForCode(r.ErrorCode)
		}
		if !kerr.IsRetriable(err) || d.Clusters.Clock.Now().After(late) || !clock.Sleep(ctx, d.Clusters.Clock, pollPause) {
			break
		}
	}
	switch {
	case errors.Is(err, kerr.TransactionalIDAuthorizationFailed):
		return []string{fmt.Sprintf("the source denies the user of --from-config Write on transactional id %q: grant it",
			d.progressID())}, nil
	case kerr.IsRetriable(err), err != nil && !errors.As(err, new(*kerr.Error)):
		return []string{fmt.Sprintf("the source's transaction coordinator is not available: %v", err)}, ctx.Err()
	}
	return nil, nil
}

// coordinatorPatience lets a source that has never had a transaction create its topic for them.
const coordinatorPatience = 30 * time.Second

// checkSourceBroker checks the limits of one broker, if the source reveals them.
func (d *departure) checkSourceBroker(ctx context.Context) (obstacles []string, _ error) {
	cluster, err := d.source.admin.BrokerMetadata(ctx)
	if err != nil || len(cluster.Brokers) == 0 {
		return nil, err
	}
	node, configs := cluster.Brokers[0].NodeID, map[string]kadm.Config{}
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, d.source.client)
	if err != nil {
		return nil, err
	}
	described, err := d.source.admin.DescribeBrokerConfigs(ctx, node)
	for _, r := range described {
		err = cmp.Or(err, r.Err)
		for _, c := range r.Configs {
			configs[c.Key] = c
		}
	}
	if err != nil {
		d.warn("the limits of the source's brokers are not checked, which needs DescribeConfigs on the cluster: %v", err)
	}
	if want := transactionTimeout.Milliseconds(); len(d.usage.Topics) > 0 && limitOf(configs, "transaction.max.timeout.ms") < want {
		obstacles = append(obstacles, fmt.Sprintf("the source's transaction.max.timeout.ms is too low: raise it to %d", want))
	}
	longest := 0
	for _, name := range d.usage.Groups {
		g := d.seen.groups[name]
		if g.share && !kversion.FromApiVersionsResponse(versions).HasKey(int16(kmsg.AlterShareGroupOffsets)) {
			obstacles = append(obstacles, fmt.Sprintf("the source can't set the offsets of share group %q: upgrade it", name))
		}
		for _, o := range g.offsets {
			longest = max(longest, len(o.Metadata))
		}
	}
	if int64(longest) > limitOf(configs, "offset.metadata.max.bytes") {
		obstacles = append(obstacles, fmt.Sprintf("the source's offset.metadata.max.bytes is too low: raise it to %d", longest))
	}
	return obstacles, ctx.Err()
}

// checkSourceTopics checks that the source takes the records, and sets the limits and the configs.
func (d *departure) checkSourceTopics(ctx context.Context) (obstacles []string, _ error) {
	d.limits, d.configs = map[string]topicLimits{}, map[string]topicLimits{}
	for _, name := range d.usage.Topics {
		described, err := d.source.admin.ListTopics(kadm.WithAuthorizedOps(ctx), name)
		configs, errConfigs := kafkaclient.ConfigsOfTopic(ctx, d.source.admin, name)
		if err := errors.Join(err, errConfigs); err != nil {
			return nil, fmt.Errorf("describing topic %s in the source: %w", name, err)
		}
		if denies(described[name], kadm.OpWrite) {
			obstacles = append(obstacles, fmt.Sprintf("the source denies the user of --from-config Write on topic %s: grant it, or remove "+
				"the DENY", name))
		}
		d.limits[name] = configs
		obstacles = append(obstacles, d.limits[name].unwritable(described[name])...)
		if d.limits[name].stampsRecords() {
			d.warn("the records of %s get new timestamps in the source, where it has message.timestamp.type=LogAppendTime", name)
		}
		d.configs[name], err = kafkaclient.ConfigsOfTopic(ctx, d.here.admin, name)
		if err != nil {
			return nil, fmt.Errorf("describing topic %s in this cluster: %w", name, err)
		}
	}
	return obstacles, nil
}
