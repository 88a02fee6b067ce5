package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// job is a transactional producer whose transactions node 1 coordinates. At first node 2 coordinates its group, in epoch 7.
type job struct {
	*talk
	t       *testing.T
	env     *testEnv
	server  *Server
	offsets msg.TopicPartition
	library string
	version int16 // of AddOffsetsToTxn
}

func startJob(t *testing.T, library string, version int16) *job {
	env, virtual := newFiveNodeEnv(t), clock.NewVirtual(time.Now())
	env.createTopic(msg.TransactionsTopic, 1)
	j := &job{t: t, env: env, offsets: env.createRemoteTopic(msg.OffsetsTopic, 2, 3), library: library, version: version}
	j.elect(2, 7)
	j.server, _ = env.startServer(func(o *Options) {
		o.Clock, o.At = virtual, func(msg.NodeID, string) msg.Target {
			return fakeCoordinator(func(m msg.Message) error {
				m.(interface{ Answer(error) }).Answer(nil)
				return nil
			})
		}
	})
	j.talk = newTalk(t, j.server, virtual, library)
	j.ask(&kmsg.InitProducerIDRequest{Version: 4, TransactionalID: new("x"), ProducerID: -1, ProducerEpoch: -1})
	return j
}

func (j *job) elect(node msg.NodeID, epoch int32) { j.env.setLeader(node, epoch, j.offsets) }
func (j *job) reconnect()                         { j.talk = newTalk(j.t, j.server, j.clock, j.library) }

func (j *job) addOffsets() {
	j.ask(&kmsg.AddOffsetsToTxnRequest{Version: j.version, TransactionalID: "x", Group: "g"})
}

func (j *job) commit() { j.ask(&kmsg.EndTxnRequest{Version: 1, TransactionalID: "x", Commit: true}) }

func (j *job) transact() {
	j.addOffsets()
	j.commit()
}

func TestProducerThatMayWaitForAFormerCoordinatorIsDisconnectedOnce(t *testing.T) {
	for name, fault := range map[string]func(*job){
		"the coordinator has moved":    func(j *job) { j.elect(3, 8); j.addOffsets() },
		"the coordinator has returned": func(j *job) { j.elect(2, 9); j.addOffsets() },
		"the connection is younger":    func(j *job) { j.elect(3, 8); j.reconnect(); j.addOffsets() },
		"it moves during the wait":     func(j *job) { j.addOffsets(); j.clock.Advance(time.Minute); j.elect(3, 8) },
		"a partition is added late": func(j *job) {
			j.elect(3, 8)
			j.addOffsets()
			j.ask(&kmsg.AddPartitionsToTxnRequest{TransactionalID: "x"})
		},
		"the election is slow": func(j *job) {
			j.elect(msg.NoNode, 8)
			j.addOffsets()
			j.clock.Advance(time.Minute)
			if j.closed {
				t.Error("got a close while the group has no coordinator, want it after the election")
			}
			j.elect(3, 9)
		},
	} {
		j := startJob(t, "wrapper", 0)
		j.transact()
		fault(j)
		j.clock.Advance(offsetsSilence + offsetsCheckInterval)
		first := j.closed
		j.reconnect()
		j.addOffsets()
		j.clock.Advance(time.Minute)
		if !first || j.closed {
			t.Errorf("%s: got the first connection closed: %t, and the second: %t, want true and false", name, first, j.closed)
		}
	}
}

func TestSlowProducersThatCanNotHangStayConnected(t *testing.T) {
	afterMove := func(j *job) { j.transact(); j.elect(3, 8); j.addOffsets() }
	for name, tt := range map[string]struct {
		library string
		version int16
		steps   func(*job)
	}{
		"Java":                     {"apache-kafka-java", 3, afterMove},
		"franz-go":                 {"kgo", 0, afterMove},
		"another library":          {"sarama", 3, afterMove},
		"the same coordinator":     {"librdkafka", 0, func(j *job) { j.transact(); j.addOffsets() }},
		"a new producer":           {"librdkafka", 0, func(j *job) { j.elect(3, 8); j.addOffsets() }},
		"a new connection":         {"librdkafka", 0, func(j *job) { j.transact(); j.reconnect(); j.addOffsets() }},
		"between two transactions": {"librdkafka", 0, func(j *job) { j.transact(); j.elect(3, 8) }},
		"it has found the new one": {"librdkafka", 0, func(j *job) { afterMove(j); j.commit(); j.addOffsets() }},
	} {
		j := startJob(t, tt.library, tt.version)
		tt.steps(j)
		j.clock.Advance(time.Minute)
		if j.closed {
			t.Errorf("%s: got the connection closed, want it open", name)
		}
	}
}
