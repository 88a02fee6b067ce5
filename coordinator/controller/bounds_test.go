package controller

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// boundedCluster is the leading core of three nodes.
type boundedCluster struct {
	*coreTest
	t *testing.T
}

func newBoundedCluster(t *testing.T) boundedCluster {
	c := boundedCluster{newLeadingCore("d"), t}
	for _, id := range []msg.NodeID{2, 3} {
		c.expect("", &msg.RegisterNode{Node: msg.Registration{ID: id, Directory: fmt.Sprint("d", id), MaxLevel: metadata.FeatureLevel}})
	}
	return c
}

// decide has requests decided in one round, and returns the first error of each.
func (c boundedCluster) decide(requests ...request) (errs []error) {
	for _, q := range requests {
		c.core.enqueue(q)
	}
	c.core.decide()
	refused := map[request]error{}
	for _, a := range c.core.out.answers {
		refused[a.request] = a.err
	}
	for ; c.core.inFlight != nil; c.core.decide() {
		c.commitRound()
	}
	for _, q := range requests {
		err := refused[q]
		switch q := q.(type) {
		case *msg.CreateTopics:
			for _, t := range q.Topics {
				err = errors.Join(err, t.Err)
			}
		case *msg.CreatePartitions:
			err = q.Topics[0].Err
		case *msg.AlterConfigs:
			err = q.Resources[0].Err
		case *msg.AlterAssignments:
			err = q.Partitions[0].Err
		}
		errs = append(errs, err)
	}
	return errs
}

// expect checks that a request succeeds if want is empty, and otherwise is a POLICY_VIOLATION with that text.
func (c boundedCluster) expect(want string, q request) {
	c.t.Helper()
	err := c.decide(q)[0]
	if (err == nil) != (want == "") || err != nil && (!errors.Is(err, kerr.PolicyViolation) || !strings.Contains(err.Error(), want)) {
		c.t.Errorf("%T: got %v, want %q", q, err, want)
	}
}

func (c boundedCluster) commit(changes ...metadata.Record) {
	r := c.core.newRound()
	for _, change := range changes {
		r.must(change)
	}
	c.core.propose(r.records, nil, nil)
	c.commitRound()
}

// altering sets KEY=VALUE, and deletes KEY.
func altering(t msg.ResourceType, name string, changes ...string) *msg.AlterConfigs {
	a := &msg.AlteredResource{Type: t, Name: name}
	for _, change := range changes {
		key, value, set := strings.Cut(change, "=")
		op := msg.ConfigOp{Kind: msg.ConfigDelete, Name: key}
		if set {
			op.Kind, op.Value = msg.ConfigSet, &value
		}
		a.Ops = append(a.Ops, op)
	}
	return &msg.AlterConfigs{Resources: []*msg.AlteredResource{a}}
}

func bounding(prefix, bounds string) *msg.AlterConfigs {
	return altering(msg.BrokerResource, "", configs.BoundsPrefix+prefix+"="+bounds)
}

func creating(name string, partitions int32, factor int16, overrides ...string) *msg.CreateTopics {
	t := &msg.NewTopic{Name: name, Partitions: partitions, ReplicationFactor: factor, Configs: map[string]*string{}}
	for _, pair := range overrides {
		key, value, _ := strings.Cut(pair, "=")
		t.Configs[key] = &value
	}
	return &msg.CreateTopics{Topics: []*msg.NewTopic{t}}
}

func widening(name string, count int32) *msg.CreatePartitions {
	return &msg.CreatePartitions{Topics: []*msg.ExpandedTopic{{Name: name, Count: count}}}
}

func moving(name string, nodes ...msg.NodeID) *msg.AlterAssignments {
	return &msg.AlterAssignments{AllowFactorChange: true, Partitions: []*msg.Reassignment{{Topic: name, Replicas: nodes}}}
}

func deleting(name string) *msg.DeleteTopics {
	return &msg.DeleteTopics{Topics: []*msg.DeletedTopic{{Name: name}}}
}

func TestPartitionsCountAgainstEveryPrefixOfTheirTopic(t *testing.T) {
	c := newBoundedCluster(t)
	c.expect("", creating("shop.old", 4, 1))
	c.expect("", bounding("shop.", "partitions=10"))
	c.expect("", bounding("shop.eu.", "partitions=3"))
	c.expect("prefix shop.eu. have 0, and their bounds allow at most 3", creating("shop.eu.a", 4, 1))
	c.expect("", creating("shop.eu.a", 2, 1))
	c.expect("`troupe bounds set shop. partitions=…`", widening("shop.old", 9))
	c.expect("", widening("shop.old", 8))
	c.expect("prefix shop. have 10", widening("shop.eu.a", 3))
	c.expect("", creating("shopping", 50, 1))
	c.expect("", deleting("shop.old"))
	c.expect("", creating("shop.new", 8, 1))
	c.expect("", bounding("*", "partitions=60"))
	c.expect("`troupe bounds set '*' partitions=…`", creating("other", 1, 1))
	c.expect("", altering(msg.BrokerResource, "", configs.BoundsPrefix+"*"))
	c.expect("", creating("other", 1, 1))
}

func TestConcurrentRequestsCannotExceedABoundTogether(t *testing.T) {
	c := newBoundedCluster(t)
	validation := creating("a.x", 2, 1)
	validation.Topics, validation.ValidateOnly = append(validation.Topics, creating("a.y", 2, 1).Topics...), true
	errs := c.decide(creating("a.1", 2, 1), bounding("a.", "partitions=5"), creating("a.2", 1, 1), validation, creating("a.3", 2, 1),
		creating("a.4", 1, 1), widening("a.1", 3))
	for i, want := range []bool{false, false, false, true, false, true, true} {
		if got := errors.Is(errs[i], kerr.PolicyViolation); got != want {
			t.Errorf("request %d: got %v, want a violation: %t", i, errs[i], want)
		}
	}
}

func TestReplicationFactorIsBoundedOnEveryPath(t *testing.T) {
	c := newBoundedCluster(t)
	c.expect("", creating("a.old", 1, 1))
	c.expect("", bounding("a.", "replication.factor=3"))
	c.expect("got 2, and the bounds of prefix a. allow 3", creating("a.new", 1, 2))
	manual := creating("a.new", -1, -1)
	manual.Topics[0].Assignment = [][]msg.NodeID{{1}}
	c.expect("got 1", manual)
	c.expect("", creating("a.new", 1, -1))
	c.expect("got 2", &msg.SetReplicationFactor{Topic: "a.new", Factor: 2})
	c.expect("got 1", moving("a.new", 1))
	c.expect("", moving("a.old", 2))
	c.expect("", &msg.SetReplicationFactor{Topic: "a.old", Factor: 2})
	c.expect("got 1", &msg.SetReplicationFactor{Topic: "a.old", Factor: 1})
}

func TestDefaultReplicationFactorDoesNotGrowBeyondItsBound(t *testing.T) {
	c := boundedCluster{newLeadingCore("d"), t}
	c.expect("", bounding("a.", "replication.factor=..2"))
	for name, want := range map[string]bool{"a.t": false, "b.t": true} {
		c.expect("", creating(name, 1, -1))
		if got, _ := c.core.image.Topic(name); got.AutoFactor != want {
			t.Errorf("%s grows as nodes join: got %t, want %t", name, got.AutoFactor, want)
		}
	}
}

func TestRangesApplyToTheValueInForce(t *testing.T) {
	c := newBoundedCluster(t)
	alter := func(changes ...string) request { return altering(msg.TopicResource, "a.t", changes...) }
	c.expect("", bounding("a.", "retention.ms=..1000,local.retention.bytes=..50,segment.ms=500..,cleanup.policy=delete"))
	c.expect(`retention.ms for topic a.t: got the default "604800000"`, creating("a.t", 1, 1, "retention.bytes=50"))
	c.expect(`local.retention.bytes for topic a.t: got the default "-1"`, creating("a.t", 1, 1, "retention.ms=9"))
	c.expect("", creating("a.t", 1, 1, "retention.ms= 9", "retention.bytes=50"))
	c.expect("allow at least 500", alter("segment.ms=100"))
	c.expect(`got "-1"`, alter("retention.ms=-1"))
	c.expect("got the default", alter("retention.ms"))
	c.expect("allow delete", alter("cleanup.policy=compact,delete"))
	c.expect("allow delete", alter("cleanup.policy="))
	replacing := altering(msg.TopicResource, "a.t", "retention.bytes=50")
	replacing.Resources[0].Replace = true
	c.expect("got the default", replacing)
	c.expect("", altering(msg.BrokerResource, "", "log.retention.ms=1000"))
	c.expect("", alter("retention.ms"))
}

func TestTopicOutsideANewBoundMayStayOrComeCloser(t *testing.T) {
	c := newBoundedCluster(t)
	c.expect("", creating("a.t", 5, 1, "segment.ms=100", "write.caching=true"))
	c.expect("", bounding("a.", "partitions=2,segment.ms=500..900,write.caching=false"))
	c.expect("", altering(msg.TopicResource, "a.t", "retention.ms=5"))
	c.expect("", altering(msg.TopicResource, "a.t", "segment.ms=200"))
	c.expect("from 500 to 900", altering(msg.TopicResource, "a.t", "segment.ms=199"))
	c.expect("from 500 to 900", altering(msg.TopicResource, "a.t", "segment.ms=901"))
	c.expect("have 5", widening("a.t", 6))
}

func TestStagingTopicOfARestoreIsBoundedInWhatItsUserChooses(t *testing.T) {
	c := newBoundedCluster(t)
	c.expect("", bounding("a.", "retention.ms=..1000,segment.ms=500..900"))
	staging := []string{"import.source=" + msg.BackupSource, "accept.stored.batches=true", "retention.ms=-1"}
	c.expect("segment.ms", creating("a.t.restoring", 1, 1, append(staging, "segment.ms=1")...))
	c.expect("", creating("a.t.restoring", 1, 1, staging...))
	c.expect("retention.ms", altering(msg.TopicResource, "a.t.restoring", "accept.stored.batches"))
}

func TestNothingThatTheClusterNeedsIsPrevented(t *testing.T) {
	c := newBoundedCluster(t)
	c.core.memory, c.core.static[configs.MemoryCheck] = 1, "true"
	c.expect("", bounding("*", "partitions=0,replication.factor=2,segment.ms=1"))
	for _, name := range []string{msg.OffsetsTopic, msg.TransactionsTopic, msg.SchemasTopic, msg.LinkLedgerTopic} {
		c.expect("", creating(name, 1, 3))
	}
	probe := creating(msg.ProbedTopic, 1, 3)
	probe.ValidateOnly = true
	c.expect("", probe)
	c.expect("prefix *", creating(msg.ProbedTopic, 1, 3))

	c.commit(metadata.LinkSet{ClusterLink: msg.ClusterLink{Name: "l", Version: 1, Topics: map[string]msg.LinkTopic{
		"t": {State: msg.TopicRewinding, Fork: "t.kept"}}}})
	c.expect("", creating("t.kept", 1, 3))
	c.expect("", creating("t", 1, 3, msg.LinkNameConfig+"=l"))

	restored := msg.NewTopic{Name: "r", Partitions: 1, ReplicationFactor: 3}
	c.expect("prefix *", &msg.RestoreTopic{Topic: restored})
	c.commit(nextCollector(msg.CollectorState{Restoring: true}))
	c.expect("", &msg.RestoreTopic{Topic: restored, OfCluster: true})
}

func TestReplacingTheBrokerConfigsKeepsBounds(t *testing.T) {
	c := newBoundedCluster(t)
	c.expect("", bounding("a.", "partitions=0"))
	replacing := altering(msg.BrokerResource, "", "log.retention.ms=5")
	replacing.Resources[0].Replace = true
	c.expect("", replacing)
	c.expect("at most 0", creating("a.t", 1, 1))
}
