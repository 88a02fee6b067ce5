package admin

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/nodehealth"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

// fixedISR has the leader first.
type fixedISR []msg.NodeID

func (isr fixedISR) Leadership(msg.TopicPartition) (msg.Leadership, bool) {
	return msg.Leadership{Leader: isr[0], InSync: isr}, true
}

// sleepingReplica takes that long to fork.
type sleepingReplica time.Duration

func (r sleepingReplica) Post(m msg.Message) error {
	time.Sleep(time.Duration(r))
	q := m.(*msg.ForkPartition)
	q.Point, q.Last = &msg.ForkPoint{}, 1
	q.Answer(nil)
	return nil
}

// imageWithThreeReplicas has the topic replicated, on the nodes 2 to 4.
func imageWithThreeReplicas(t *testing.T) *metadata.Image {
	return metadatatest.From(t, imageWithOrders(t)).Nodes(3, 4).Topic("replicated", msg.TopicID{2}, 1, 2, 3, 4).Image()
}

func TestForkWaitsForAHealthyReplicaAndWarnsOfAnyOther(t *testing.T) {
	const slow = 3 * time.Second
	image := imageWithThreeReplicas(t)
	for want, c := range map[string]struct {
		isr  fixedISR
		sick msg.Sickness
	}{
		"3s: copying [], 0 warnings":     {fixedISR{2, 3, 4}, 0},
		"300ms: copying [4], 1 warnings": {fixedISR{2, 3, 4}, msg.SlowDisk},
		"5.3s: copying [4], 1 warnings":  {fixedISR{2, 3}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			defer time.Sleep(slow)
			controller, begun := &scriptedController{attempts: []attempt{{}}}, time.Now()
			client := New(Options{Directory: c.isr, Image: func() *metadata.Image { return image }, Clock: clock.System(),
				Health: func(msg.NodeID) (nodehealth.Status, bool) { return nodehealth.Status{Sick: c.sick}, true },
				At: func(node msg.NodeID, name string) msg.Target {
					if name == msg.ControllerName {
						return controller
					}
					return map[msg.NodeID]sleepingReplica{4: sleepingReplica(slow)}[node]
				}})
			forked, err := client.Fork(t.Context(), ForkTopic{Source: "replicated", Name: "copy"})
			if err != nil {
				t.Fatal(err)
			}
			got := fmt.Sprintf("%s: copying %v, %d warnings", time.Since(begun), forked.Partitions[0].Copying, len(forked.Warnings))
			if got != want {
				t.Errorf("%+v: got %q, want %q", c, got, want)
			}
		})
	}
}

func TestReplicaOfAForkIsCopyingUntilItHasJoined(t *testing.T) {
	forked := ForkedTopic{ID: msg.TopicID{2}, Partitions: []ForkedPartition{{Copying: []msg.NodeID{4, 5}}}}
	if got := fmt.Sprint(forked.updateCopying(imageWithThreeReplicas(t)), forked.Partitions[0].Copying); got != "[5] [5]" {
		t.Errorf("got %s, want [5] [5]", got)
	}
}
