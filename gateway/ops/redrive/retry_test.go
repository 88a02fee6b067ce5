package redrive

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/validate"
)

// failovers is a node at which the group's coordinator, that of its bookmarks, and the leader of its dead letters arrive one by one.
type failovers struct {
	began time.Time
	each  time.Duration
}

func (f failovers) completed() int { return int(time.Since(f.began) / f.each) }

func (f failovers) Post(m msg.Message) error {
	switch q := m.(type) {
	case *msg.DescribeShares:
		if f.completed() < 1 {
			return msg.ErrStopped
		}
		q.Answer(nil)
	case *msg.FetchOffsets:
		if f.completed() < 2 {
			return kerr.CoordinatorLoadInProgress
		}
		q.Answer(nil)
	}
	return nil
}

func (f failovers) Partition(msg.TopicPartition) (msg.Partition, bool) { return f, f.completed() >= 3 }
func (failovers) View() msg.View                                       { return emptyLog{} }

func (failovers) Leadership(msg.TopicPartition) (msg.Leadership, bool) {
	return msg.Leadership{Leader: 1}, true
}

type emptyLog struct{ msg.View }

func (emptyLog) State() *msg.State { return &msg.State{Role: msg.Leader, Leader: 1} }

func newBroker(t *testing.T, f failovers) *broker.Broker {
	current := metadatatest.New(t).Topic(msg.OffsetsTopic, msg.TopicID{1}, 1).Topic("dlq.g", msg.TopicID{2}, 1).
		Apply(metadata.SetConfig(msg.GroupResource, "g", configs.DeadLetterTopic, "dlq.g")).Image()
	image := func() *metadata.Image { return current }
	return broker.New(broker.Options{Node: 1, Image: image, Directory: f, At: func(msg.NodeID, string) msg.Target { return f },
		Admin: admin.New(admin.Options{Image: image, Clock: clock.System()}), Configs: validate.NewConfigs(1, nil), Clock: clock.System(),
		Log: zerolog.Nop()})
}

func TestRequestOutlastsFailoversButNotAnOutage(t *testing.T) {
	for each, want := range map[time.Duration]error{2 * time.Second: nil, time.Minute: kerr.NotCoordinator} {
		synctest.Test(t, func(t *testing.T) {
			b := newBroker(t, failovers{time.Now(), each})
			sender := Sender{Broker: func() *broker.Broker { return b }}
			if _, err := sender.Send(t.Context(), &auth.Client{}, "g", Plan{}); !errors.Is(err, want) {
				t.Errorf("failovers of %v: got %v, want %v", each, err, want)
			}
		})
	}
}

func TestCountWaitsForNoFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBroker(t, failovers{time.Now(), 2 * time.Second})
		sender := Sender{Broker: func() *broker.Broker { return b }}
		if _, err := sender.Backlog(t.Context(), &auth.Client{}, "g"); !errors.Is(err, kerr.NotCoordinator) {
			t.Errorf("got %v, want NOT_COORDINATOR", err)
		}
	})
}
