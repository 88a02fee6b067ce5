package kafkaclient

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
)

// A list omits what the user may not describe, without an error. These functions are for callers that act on an absence.

// HidesTopic reports whether ACLs are the reason why a list lacks a topic. It may also have been created or deleted just now.
func HidesTopic(ctx context.Context, admin *kadm.Client, name string) bool {
	_, err := admin.ListTopicsWithInternal(ctx, name)
	return errors.Is(err, kerr.TopicAuthorizationFailed)
}

// ErrHiddenOffsets is the error of CheckSeesOffsets.
var ErrHiddenOffsets = errors.New("the group may have offsets in topics that you may not describe, which a reset would leave out")

// CheckSeesOffsets fails if ACLs hide some of the offsets of a consumer group or a share group. If its coordinator does not tell, any
// hidden topic counts.
func CheckSeesOffsets(ctx context.Context, client *kgo.Client, group string, share bool) error {
	tags, err := requestHiddenOffsets(ctx, client, group, share)
	if err != nil {
		return fmt.Errorf("requesting the offsets of group %s: %w", group, err)
	}
	var hidden []byte
	tags.Each(func(tag uint32, value []byte) {
		if tag == model.HiddenTag {
			hidden = value
		}
	})
	if slices.Contains(hidden, 1) || hidden == nil && mayHideTopics(ctx, client) {
		return ErrHiddenOffsets
	}
	return nil
}

// requestHiddenOffsets returns the tags of a group's response to model.HiddenTag.
func requestHiddenOffsets(ctx context.Context, client *kgo.Client, group string, share bool) (tags kmsg.Tags, _ error) {
	if share {
		q := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}}
		q.Groups[0].UnknownTags.Set(model.HiddenTag, nil)
		r, err := q.RequestWith(ctx, client)
		if err != nil || len(r.Groups) == 0 {
			return tags, err
		}
		return r.Groups[0].UnknownTags, kerr.ErrorForCode(r.Groups[0].ErrorCode)
	}
	q := &kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Group: group, MemberEpoch: -1}}}
	q.Groups[0].UnknownTags.Set(model.HiddenTag, nil)
	r, err := q.RequestWith(ctx, client)
	if err != nil || len(r.Groups) == 0 {
		return tags, err
	}
	return r.Groups[0].UnknownTags, kerr.ErrorForCode(r.Groups[0].ErrorCode)
}

// mayHideTopics reports whether the user is known to lack Describe on some topics. Only a user with Describe on the cluster learns of
// single ones.
func mayHideTopics(ctx context.Context, client *kgo.Client) bool {
	if limited, err := MayHideGroups(ctx, client); limited || err != nil {
		return HidesTopic(ctx, kadm.NewClient(client), rand.Text())
	}
	q := kmsg.NewPtrMetadataRequest()
	q.UnknownTags.Set(model.HiddenTag, nil)
	r, err := q.RequestWith(ctx, client)
	return err == nil && slices.ContainsFunc(r.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return strings.HasPrefix(orEmpty(t.Topic), model.HiddenTopicPrefix)
	})
}

// MayHideGroups reports whether the user lacks Describe on the cluster, with which every group is listed.
func MayHideGroups(ctx context.Context, client *kgo.Client) (bool, error) {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.IncludeClusterAuthorizedOperations = true
	r, err := q.RequestWith(ctx, client)
	if err != nil {
		return false, err
	}
	return r.ClusterAuthorizedOperations == 0, kerr.ErrorForCode(r.ErrorCode)
}

var errHiddenTransaction = SayWhy(kerr.TransactionalIDAuthorizationFailed,
	"a transaction may belong to a transactional id that is hidden from you: you need Describe on all transactional ids, and no DENY")

// CheckSeesTransactions fails if ACLs may hide a transaction of the producers that is in one of the states.
func CheckSeesTransactions(ctx context.Context, client *kgo.Client, producers []int64, states []string) error {
	q := kmsg.NewPtrListTransactionsRequest()
	q.ProducerIDFilters, q.StateFilters = producers, states
	q.UnknownTags.Set(model.HiddenTag, nil)
	responses, err := RequestTransactions(ctx, client, q)
	if err != nil {
		return err
	}
	var hidden []byte
	for _, r := range responses {
		r.UnknownTags.Each(func(tag uint32, value []byte) {
			if tag == model.HiddenTag {
				hidden = append(hidden, value...)
			}
		})
	}
	switch {
	case slices.Contains(hidden, 1):
		return errHiddenTransaction
	case len(hidden) < len(responses):
		return checkSeesAnyTransaction(ctx, client)
	}
	return nil
}

// checkSeesAnyTransaction is for nodes that don't tell. It tries an arbitrary id, and those of the ACLs with a DENY.
// A user who may not list the ACLs can still miss such a DENY.
func checkSeesAnyTransaction(ctx context.Context, client *kgo.Client) error {
	q := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{rand.Text()}}
	acls, err := ACLs(ctx, client)
	if err != nil && !errors.Is(err, kerr.SecurityDisabled) && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return err
	}
	for _, acl := range acls {
		if acl.Resource == msg.TransactionalIDACLResource && acl.Permission == msg.DenyPermission {
			q.TransactionalIDs = append(q.TransactionalIDs, acl.Name)
		}
	}
	// Any node authorizes the request. Looking for the id's coordinator would create the coordinators' topic.
	err = errors.New("the cluster names no node")
	for _, node := range client.DiscoveredBrokers() {
		var r *kmsg.DescribeTransactionsResponse
		r, err = q.RequestWith(ctx, node)
		if err != nil {
			continue
		}
		for _, state := range r.TransactionStates {
			if state.ErrorCode == kerr.TransactionalIDAuthorizationFailed.Code {
				return errHiddenTransaction
			}
		}
		break
	}
	return err
}
