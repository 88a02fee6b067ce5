package perf

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// retryAfter is the pause before another attempt.
const retryAfter = 100 * time.Millisecond

// TopicOptions describe the topic of a measurement.
type TopicOptions struct {
	Prefix     string // of its name
	Partitions int32
	// ReplicationFactor 0 means 3, or the number of brokers if that is less. Clusters differ in their own defaults.
	ReplicationFactor int16
	Configs           map[string]string
	Timeout           time.Duration // of each step
}

// Topic is a topic that CreateTopic has created.
type Topic struct {
	Name              string
	ReplicationFactor int16
	Brokers           int // of the cluster

	client  *kgo.Client
	timeout time.Duration
}

// CreateTopic creates a topic with a random name. If it fails, it leaves none behind, or names it in the error.
func CreateTopic(ctx context.Context, cl *kgo.Client, o TopicOptions) (*Topic, error) {
	t := &Topic{Name: o.Prefix + strings.ToLower(rand.Text()[:12]), ReplicationFactor: o.ReplicationFactor, client: cl, timeout: o.Timeout}
	if err := t.checkCluster(ctx); err != nil {
		return nil, err
	}
	// An interrupted request might take effect after the deletion.
	creating, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*o.Timeout)
	defer cancel()
	created, err := t.admin().CreateTopic(creating, o.Partitions, t.ReplicationFactor, kafkaclient.Pointers(o.Configs), t.Name)
	var code *kerr.Error
	switch {
	case err == nil || errors.Is(err, kerr.TopicAlreadyExists): // the client has repeated its request
		err = t.checkDeletable(ctx)
	case errors.As(err, &code) && !code.Retriable:
		return nil, fmt.Errorf("creating topic %s: %w", t.Name, explain(kafkaclient.SayWhy(err, created.ErrMessage), "Create"))
	default:
		err = fmt.Errorf("creating topic %s: %w", t.Name, kafkaclient.SayWhy(err, created.ErrMessage))
	}
	if err != nil {
		return nil, errors.Join(err, t.Delete(ctx))
	}
	return t, nil
}

func (t *Topic) admin() *kadm.Client {
	admin := kadm.NewClient(t.client)
	admin.SetTimeoutMillis(int32(t.timeout.Milliseconds()))
	return admin
}

// checkCluster chooses the replication factor, and finds out what it can before there is a topic to leave behind.
func (t *Topic) checkCluster(ctx context.Context) error {
	listing, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	m, err := t.admin().BrokerMetadata(listing)
	if err != nil {
		return fmt.Errorf("listing the brokers: %w", err)
	}
	t.Brokers = len(m.Brokers)
	t.ReplicationFactor = cmp.Or(t.ReplicationFactor, int16(max(1, min(3, t.Brokers))))
	if int(t.ReplicationFactor) > t.Brokers {
		return fmt.Errorf("replication factor %d needs as many brokers, and the cluster has %d; lower it, or start the missing brokers",
			t.ReplicationFactor, t.Brokers)
	}
	for _, b := range m.Brokers {
		c, err := Dial(ctx, t.client, address(b.Host, b.Port), t.timeout)
		if err != nil {
			return fmt.Errorf("broker %d: %w; check that it runs, and that this machine can reach its advertised address", b.NodeID, err)
		}
		c.Close()
	}
	ctx, cancel = context.WithTimeout(ctx, t.timeout)
	defer cancel()
	// The topic does not exist yet, so this only shows whether deletions are denied.
	_, err = t.admin().DeleteTopic(ctx, t.Name)
	if errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.TopicDeletionDisabled) {
		return fmt.Errorf("topic %s was not created, as it could not be deleted afterwards: %w", t.Name, explain(err, "Delete"))
	}
	return nil
}

// checkDeletable keeps a user who is not allowed to delete the topic from filling it. A cluster may say that only of one that exists.
func (t *Topic) checkDeletable(ctx context.Context) error {
	l, err := awaitLeaders(ctx, t.client, t.Name, t.timeout, 0)
	if err == nil && l.operations > 0 && l.operations&(1<<kmsg.ACLOperationDelete) == 0 {
		return fmt.Errorf("nothing was measured: %w", explain(kerr.TopicAuthorizationFailed, "Delete"))
	}
	return err
}

// Delete deletes the topic, also if ctx has ended.
func (t *Topic) Delete(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), t.timeout)
	defer cancel()
	for {
		deleted, err := t.admin().DeleteTopic(ctx, t.Name)
		if errors.Is(err, kerr.PolicyViolation) { // the cluster protects its topics by default
			lift := []kadm.AlterConfig{{Name: "deletion.protection", Value: new("false")}}
			_, _ = t.admin().AlterTopicConfigs(ctx, lift, t.Name) // if this fails, the next error says what to do
			deleted, err = t.admin().DeleteTopic(ctx, t.Name)
		}
		if err == nil || errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil
		}
		if !kerr.IsRetriable(err) && !disconnected(err) || sleep(ctx, retryAfter) != nil {
			if errors.Is(err, context.DeadlineExceeded) {
				err = fmt.Errorf("the cluster did not confirm the deletion within %s", t.timeout)
			}
			return fmt.Errorf("topic %s is left behind: %w; delete it with `troupe topic delete %[1]s`", t.Name,
				kafkaclient.SayWhy(err, deleted.ErrMessage))
		}
	}
}

// explain adds what to do about the error of an operation on the topic.
func explain(err error, operation string) error {
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.ClusterAuthorizationFailed): // the latter for a producer id
		return fmt.Errorf("%w; the user needs Create, Write, Read and Delete on topics with this prefix",
			kafkaclient.SayWhy(err, "the operation "+operation+" is denied"))
	case errors.Is(err, kerr.MessageTooLarge), errors.Is(err, kerr.RecordListTooLarge):
		return fmt.Errorf("%w; use smaller records and batches, or raise the topic's max.message.bytes",
			kafkaclient.SayWhy(err, "a batch is too large for the topic"))
	case errors.Is(err, kerr.NotEnoughReplicas), errors.Is(err, kerr.NotEnoughReplicasAfterAppend):
		return fmt.Errorf("%w; start the missing brokers, or raise the replication factor",
			kafkaclient.SayWhy(err, "the ISR is smaller than min.insync.replicas"))
	case errors.Is(err, kerr.OffsetOutOfRange):
		return kafkaclient.SayWhy(err, "records were removed before they were read, by retention or by a failover that lost them")
	}
	return err
}

// leaders say where the partitions of a topic are.
type leaders struct {
	all        []int32            // the partitions, sorted
	byAddress  map[string][]int32 // the partitions of each leader
	preferred  bool               // whether each has its preferred leader
	operations int32              // a bit for each ACL operation that the user is allowed; negative if the cluster does not say
}

// settleWithin is how long the partitions of a new topic get to move to their preferred leaders.
const settleWithin = 3 * time.Second

// awaitLeaders waits until each partition has a leader, and for at most settle until that is the preferred one.
func awaitLeaders(ctx context.Context, cl *kgo.Client, topic string, timeout, settle time.Duration) (leaders, error) {
	for begun := time.Now(); ; {
		l, err := findLeaders(ctx, cl, topic, timeout)
		if err == nil && (l.preferred || time.Since(begun) >= settle) {
			return l, nil
		}
		if err != nil && (!kerr.IsRetriable(err) && !disconnected(err) || time.Since(begun) > timeout) {
			return l, fmt.Errorf("waiting for the leaders of topic %s: %w", topic, explain(err, "Describe"))
		}
		if err := sleep(ctx, retryAfter); err != nil {
			return l, err
		}
	}
}

func findLeaders(ctx context.Context, cl *kgo.Client, topic string, timeout time.Duration) (l leaders, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics, req.IncludeTopicAuthorizedOperations = []kmsg.MetadataRequestTopic{{Topic: &topic}}, true
	m, err := req.RequestWith(ctx, cl)
	if errors.Is(err, context.DeadlineExceeded) {
		return l, fmt.Errorf("no broker responded within %s", timeout)
	}
	if err != nil {
		return l, err
	}
	if len(m.Topics) != 1 || m.Topics[0].ErrorCode == 0 && len(m.Topics[0].Partitions) == 0 {
		return l, kerr.UnknownTopicOrPartition
	}
	l = leaders{byAddress: map[string][]int32{}, preferred: true, operations: m.Topics[0].AuthorizedOperations}
	for _, p := range m.Topics[0].Partitions {
		i := slices.IndexFunc(m.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == p.Leader })
		if i < 0 {
			return l, kafkaclient.SayWhy(kerr.LeaderNotAvailable,
				fmt.Sprintf("partition %d has no leader; check that the brokers %v run", p.Partition, p.Replicas))
		}
		at := address(m.Brokers[i].Host, m.Brokers[i].Port)
		l.all, l.byAddress[at] = append(l.all, p.Partition), append(l.byAddress[at], p.Partition)
		l.preferred = l.preferred && slices.Index(p.Replicas, p.Leader) <= 0
	}
	slices.Sort(l.all)
	return l, kerr.ErrorForCode(m.Topics[0].ErrorCode)
}

func address(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }
