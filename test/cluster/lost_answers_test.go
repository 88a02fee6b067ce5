package cluster

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// administrator changes topics of its own through one node, and repeats no request.
type administrator struct {
	prefix string // of its topics
	broker *kgo.Broker
	done   int
}

// ask sends a request and checks the error code that code finds in the answer.
func ask[R kmsg.Response](ctx context.Context, a *administrator, q kmsg.Request, code func(R) (int16, *string)) error {
	answer, err := a.broker.Request(ctx, q)
	if err != nil {
		return fmt.Errorf("%s: %w", kmsg.NameForKey(q.Key()), err)
	}
	if c, text := code(answer.(R)); c != 0 {
		why := ""
		if text != nil {
			why = *text
		}
		return fmt.Errorf("%s: %w: %s", kmsg.NameForKey(q.Key()), kerr.ErrorForCode(c), why)
	}
	a.done++
	return nil
}

// round creates a topic, changes it, and deletes it.
func (a *administrator) round(ctx context.Context, n int) error {
	name := fmt.Sprint(a.prefix, n)
	create := kmsg.NewPtrCreateTopicsRequest()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, 1, -1
	create.Topics = append(create.Topics, topic)
	if err := ask(ctx, a, create, func(r *kmsg.CreateTopicsResponse) (int16, *string) {
		return r.Topics[0].ErrorCode, r.Topics[0].ErrorMessage
	}); err != nil {
		return err
	}
	grow := kmsg.NewPtrCreatePartitionsRequest()
	more := kmsg.NewCreatePartitionsRequestTopic()
	more.Topic, more.Count = name, 2
	grow.Topics, grow.TimeoutMillis = append(grow.Topics, more), create.TimeoutMillis // a minute instead of 15 s
	if err := ask(ctx, a, grow, func(r *kmsg.CreatePartitionsResponse) (int16, *string) {
		return r.Topics[0].ErrorCode, r.Topics[0].ErrorMessage
	}); err != nil {
		return err
	}
	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	resource, config := kmsg.NewIncrementalAlterConfigsRequestResource(), kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	config.Name, config.Value = "retention.ms", kmsg.StringPtr("1000000")
	resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeTopic, name
	resource.Configs = append(resource.Configs, config)
	alter.Resources = append(alter.Resources, resource)
	if err := ask(ctx, a, alter, func(r *kmsg.IncrementalAlterConfigsResponse) (int16, *string) {
		return r.Resources[0].ErrorCode, r.Resources[0].ErrorMessage
	}); err != nil {
		return err
	}
	remove := kmsg.NewPtrDeleteTopicsRequest()
	gone := kmsg.NewDeleteTopicsRequestTopic()
	gone.Topic = kmsg.StringPtr(name)
	remove.Topics, remove.TopicNames = append(remove.Topics, gone), []string{name}
	remove.TimeoutMillis = create.TimeoutMillis
	return ask(ctx, a, remove, func(r *kmsg.DeleteTopicsResponse) (int16, *string) {
		return r.Topics[0].ErrorCode, r.Topics[0].ErrorMessage
	})
}

// Clients change topics through a node that loses its connections to the active controller, and then that controller is
// killed. Every change succeeds at its first request, though answers are lost.
func TestChangesSucceedWhileControllersDie(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Nodes(3))
	adm := admin(t, c)
	for round := range failovers() {
		controller := msg.NoNode
		poll.Until(t, "the metadata log has a leader and three voters", func() bool {
			log := adm.metadataLog(t)
			controller = msg.NodeID(log.LeaderID)
			return controller > 0 && len(log.CurrentVoters) == 3
		})
		through := c.Node(controller%3 + 1)
		changeTopicsWhile(t, fmt.Sprintf("cut-%d", round), through, func() { c.Drop(through.ID, controller) })
		changeTopicsWhile(t, fmt.Sprintf("kill-%d", round), through, func() { c.Node(controller).Kill() })
		c.Node(controller).Start()
	}
}

// changeTopicsWhile lets administrators change topics through a node before and after an event.
func changeTopicsWhile(t *testing.T, prefix string, through *Node, event func()) {
	t.Helper()
	// IncrementalAlterConfigs has no timeout of its own, and the administrators' requests wait for each other on one connection.
	cl, err := franz.NewClient(kgo.SeedBrokers(through.Kafka), kgo.RequestTimeoutOverhead(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var all sync.WaitGroup
	var over atomic.Bool
	changes := make([]int, 8)
	for id := range changes {
		all.Go(func() {
			a := &administrator{prefix: fmt.Sprintf("%s-%d-", prefix, id), broker: cl.SeedBrokers()[0]}
			for n := 0; !over.Load(); n++ {
				if err := a.round(t.Context(), n); err != nil {
					t.Errorf("topic %s%d: %v", a.prefix, n, err)
					return
				}
			}
			changes[id] = a.done
		})
	}
	time.Sleep(500 * time.Millisecond)
	event()
	time.Sleep(500 * time.Millisecond)
	over.Store(true)
	all.Wait()
	t.Logf("the administrators made %d changes", changes)
}
