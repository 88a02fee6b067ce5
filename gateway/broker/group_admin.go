package broker

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/broker/route"
)

// groupsTimeout limits how long a request about several groups waits for their coordinators.
const groupsTimeout = 10 * time.Second

// ListGroups lists the groups of the whole cluster that a client may see, sorted by name. It fails if a coordinator does.
func (b *Broker) ListGroups(client *auth.Client, done func(model.Groups, error)) {
	b.Router().ListGroups(false, groupsTimeout, func(all []msg.ListedGroup, failures []error) {
		if len(failures) > 0 {
			done(model.Groups{}, failures[0])
			return
		}
		out := model.Groups{Groups: []model.GroupInfo{}}
		for _, g := range all {
			if rights.ShowsGroup(b.o.Authority, client, g.ID) {
				out.Groups = append(out.Groups, model.GroupInfo{Group: g.ID, Type: g.Type, State: g.State})
			}
		}
		done(out, nil)
	})
}

// DeleteGroups deletes groups. done gets the outcome for each, or REQUEST_TIMED_OUT if some are unknown.
func (b *Broker) DeleteGroups(client *auth.Client, q model.Names, done func(model.GroupResults, error)) {
	out := model.GroupResults{Groups: make([]model.GroupResult, len(q.Names))}
	g := route.NewGather(b.o.Clock, groupsTimeout, func(missing int) {
		if missing > 0 {
			done(model.GroupResults{}, msg.Errorf(kerr.RequestTimedOut,
				"deleting groups: not all coordinators of groups have responded within %v; try again", groupsTimeout))
			return
		}
		done(out, nil)
	})
	for i, name := range q.Names {
		deliver := g.Expect()
		answered := func(err error) {
			deliver(func() { out.Groups[i] = model.GroupResult{Group: name, Error: model.ErrorOf(err)} })
		}
		if err := rights.DeleteGroup.Check(b.o.Authority, client, name); err != nil {
			answered(err)
			continue
		}
		deletion := &msg.DeleteGroup{Group: name}
		b.SendToGroup(name, deletion, func(err error) {
			b.o.Audit.RecordRequest(audit.Author(client), deletion, err, func() { answered(err) })
		})
	}
	g.Seal()
}
