package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// A slow restore may be taken for an interrupted one: its staging topic is deleted, and a second restore creates another with that name.
// So a restore knows its own by the id.

var errStagingReplaced = errors.New("it was deleted during the restore, and another restore has created it again")

// lookUpStaging finds the leaders of the staging topic. It bypasses the client's cache, which would hide a replacement.
func (r *restoring) lookUpStaging(ctx context.Context) error {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: &r.staging.Topic}}
	response, err := q.RequestWith(ctx, r.Client)
	switch {
	case err != nil:
	case len(response.Topics) != 1:
		err = kafkaclient.ErrNoPartition
	case response.Topics[0].ErrorCode != 0:
		err = kerr.ErrorForCode(response.Topics[0].ErrorCode)
	case response.Topics[0].TopicID != r.staging.ID:
		err = errStagingReplaced
	}
	if err != nil {
		return fmt.Errorf("looking up topic %s: %w", r.staging.Topic, err)
	}
	r.staging.Partitions = kadm.PartitionDetails{}
	for _, p := range response.Topics[0].Partitions {
		r.staging.Partitions[p.Partition] = kadm.PartitionDetail{Leader: p.Leader}
	}
	return nil
}

// forkStaging creates the restored topic. A fork names its source, so the id is checked before and after it.
func (r *restoring) forkStaging(ctx context.Context, configs map[string]string) error {
	if err := r.lookUpStaging(ctx); err != nil {
		return fmt.Errorf("%w; nothing was created", err)
	}
	if err := r.Fork(ctx, r.staging.Topic, configs, false); err != nil {
		return err
	}
	if err := r.lookUpStaging(ctx); errors.Is(err, errStagingReplaced) {
		return fmt.Errorf("%w; %s may be incomplete, delete it", err, r.Name)
	}
	return nil
}

// deleteStaging deletes the staging topic unless it is gone, also if ctx has ended.
func (r *restoring) deleteStaging(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.Timeout)
	defer cancel()
	q := kmsg.NewPtrDeleteTopicsRequest()
	q.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: r.staging.ID}}
	response, err := q.RequestWith(ctx, r.Client)
	if err == nil && len(response.Topics) == 1 {
		err = kerr.ErrorForCode(response.Topics[0].ErrorCode)
	}
	if err != nil && !errors.Is(err, kerr.UnknownTopicID) {
		return fmt.Errorf("topic %s could not be deleted, delete it: %w", r.staging.Topic, err)
	}
	return nil
}
