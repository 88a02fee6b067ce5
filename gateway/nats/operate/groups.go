package operate

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/model"
)

// groupsTimeout limits how long to wait for the group coordinators.
const groupsTimeout = 10 * time.Second

// sendToCoordinator sends a request to the group coordinator of a partition of __consumer_offsets, on whichever node it
// runs.
func (api *API) sendToCoordinator(topic *metadata.Topic, partition int32, q interface {
	msg.Request
	Slot() *msg.Completion
}, done func(error)) {
	led, known := api.o.Directory.Leadership(msg.TopicPartition{Topic: topic.ID, Partition: partition})
	if !known || led.Leader == msg.NoNode {
		done(msg.Errorf(kerr.CoordinatorNotAvailable, "the coordinator of some groups is being elected: try again"))
		return
	}
	q.Slot().Done = done
	if err := api.o.At(led.Leader, msg.GroupCoordinator(partition)).Post(q); err != nil {
		code := kerr.NotCoordinator
		if errors.Is(err, msg.ErrMailboxFull) {
			code = kerr.CoordinatorLoadInProgress
		}
		q.Refuse(msg.Errorf(code, "the coordinator of some groups can't be asked: %v; try again", err))
	}
}

// fanIn is an answer that is assembled from several parts.
type fanIn struct {
	mu        sync.Mutex
	remaining int
	done      func()
}

// finish runs set for one part. After the last one it completes the answer.
func (c *fanIn) finish(set func()) {
	c.mu.Lock()
	set()
	c.remaining--
	over := c.remaining == 0
	c.mu.Unlock()
	if over {
		c.done()
	}
}

// failAfter answers the request with an error if it is not complete after d.
func (r *request) failAfter(d time.Duration) {
	r.api.o.Clock.AfterFunc(d, func() {
		r.fail(msg.Errorf(kerr.RequestTimedOut, "asking for %s: not all coordinators of groups have answered within %v; try again", r.verb,
			d))
	})
}

func (r *request) listGroups() {
	out := model.Groups{Groups: []model.GroupInfo{}}
	topic, ok := r.api.o.Image().Topic(msg.OffsetsTopic)
	if !ok {
		r.respond(out)
		return
	}
	all := r.shows(msg.DescribeOperation, msg.ClusterACLResource, msg.ClusterACLName)
	var failed error
	parts := &fanIn{remaining: len(topic.Partitions), done: func() {
		if failed != nil {
			r.fail(failed)
			return
		}
		slices.SortFunc(out.Groups, func(a, b model.GroupInfo) int { return strings.Compare(a.Group, b.Group) })
		r.respond(out)
	}}
	r.failAfter(groupsTimeout)
	for p := range topic.Partitions {
		q := &msg.ListGroups{}
		r.api.sendToCoordinator(topic, int32(p), q, func(err error) {
			parts.finish(func() {
				if err != nil {
					failed = err
					return
				}
				for _, g := range q.Groups {
					if !all && !r.shows(msg.DescribeOperation, msg.GroupACLResource, g.ID) {
						continue
					}
					out.Groups = append(out.Groups, model.GroupInfo{Group: g.ID, Type: g.Type, State: g.State})
				}
			})
		})
	}
}

func (r *request) deleteGroups() {
	var q model.Names
	if !r.read(&q) {
		return
	}
	out := model.GroupResults{Groups: make([]model.GroupResult, len(q.Names))}
	topic, ok := r.api.o.Image().Topic(msg.OffsetsTopic)
	if len(q.Names) == 0 {
		r.respond(out)
		return
	}
	all := &fanIn{remaining: len(q.Names), done: func() { r.respond(out) }}
	r.failAfter(groupsTimeout)
	for i, name := range q.Names {
		answered := func(err error) {
			all.finish(func() { out.Groups[i] = model.GroupResult{Group: name, Error: model.ErrorOf(err)} })
		}
		if err := r.checkGroup(name); err != nil {
			answered(err)
			continue
		}
		if !ok {
			answered(msg.Errorf(kerr.GroupIDNotFound, "deleting group %s: there are no groups", name))
			continue
		}
		r.api.sendToCoordinator(topic, msg.GroupPartition(name, len(topic.Partitions)), &msg.DeleteGroup{Group: name}, answered)
	}
}
