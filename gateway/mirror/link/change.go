package link

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// change is one request to change a link. link is a copy of the link in image that may be changed and stored. Its Version is 0 if there
// is no such link.
type change struct {
	*linkapi.Change
	m     *Manager
	image *metadata.Image
	link  msg.ClusterLink
	out   linkapi.Outcome
	// unapplied says which node did not run the link as it was stored last, or is empty.
	unapplied string
	// unheard are the nodes that did not respond when they were last asked for their version of the link.
	unheard []msg.NodeID
	// partial points to out once something has been stored.
	partial *linkapi.Outcome
}

// action is what a request does, which members of it are used, and whether the link has to exist.
type action struct {
	do      func(*change, context.Context) error
	members []string
	exists  bool
}

var actions = map[linkapi.Action]action{
	linkapi.Create:   {(*change).create, []string{"settings", "credentials", "replace", "confirmed", "accept_loss"}, false},
	linkapi.Pause:    {(*change).pause, nil, true},
	linkapi.Resume:   {(*change).resume, []string{"topics", "confirmed"}, true},
	linkapi.Failover: {(*change).failover, []string{"topics", "accept_loss"}, true},
	linkapi.Delete:   {(*change).delete, []string{"accept_loss"}, false},
	linkapi.Demote:   {(*change).demote, []string{"settings", "credentials", "handover", "accept_loss"}, false},
	linkapi.Promote:  {(*change).promote, []string{"handover", "accept_loss"}, true},
	linkapi.Abort:    {(*change).abort, []string{"handover"}, true},
	linkapi.Reopen:   {(*change).reopen, []string{"handover"}, false},
	linkapi.Follow:   {(*change).follow, []string{"handover"}, true},
	linkapi.Release:  {(*change).release, []string{"handover"}, false},
	linkapi.Close:    {(*change).closeMoved, []string{"handover"}, false},
	linkapi.Rewind:   {(*change).rewindMoved, []string{"handover"}, false},
}

// conflictAttempts is how often a change is decided again if the link has changed meanwhile.
const conflictAttempts = 5

// Change implements linkapi.Manager.
// With an error, the outcome is nil unless a part of the change was stored.
func (m *Manager) Change(ctx context.Context, name string, what linkapi.Action, q *linkapi.Change) (*linkapi.Outcome, error) {
	a, known := actions[what]
	if !known {
		return nil, invalid("unknown action %q, want one of %v", what, slices.Sorted(maps.Keys(actions)))
	}
	if err := a.check(q); err != nil {
		return nil, err
	}
	if application, holds := strings.CutPrefix(name, linkapi.WayBackPrefix); holds && q.Handover == nil && what != linkapi.Failover &&
		what != linkapi.Delete {
		return nil, rejected("link %q only holds the topics of application %q: run `troupe migrate back` again", name, application)
	}
	c := &change{Change: q, m: m, link: msg.ClusterLink{Name: name}, out: linkapi.Outcome{Changes: []string{}}}
	for attempt := 1; ; attempt++ {
		if err := c.load(); err != nil && a.exists {
			return c.partial, err
		}
		err := a.do(c, ctx)
		if err == nil {
			c.out.OnlyWaited = c.out.Pending != "" && c.partial == nil
			return &c.out, nil
		}
		conflict := errors.Is(err, kerr.InvalidUpdateVersion) || errors.Is(err, kerr.UnknownTopicID)
		if !conflict || attempt == conflictAttempts || !clock.Sleep(ctx, m.clock, pollPause) {
			return c.partial, err
		}
	}
}

func (a action) check(q *linkapi.Change) error {
	given := map[string]bool{"settings": q.Settings != nil, "credentials": q.Credentials != msg.LinkCredentials{}, "replace": q.Replace,
		"topics": q.Topics != nil, "handover": q.Handover != nil, "confirmed": q.Confirmed, "accept_loss": q.AcceptLoss}
	for member, set := range given {
		switch used := slices.Contains(a.members, member); {
		case set && !used:
			return invalid("the request has %s, which this action does not use", member)
		case !set && used && member == "handover":
			return invalid("the request lacks handover")
		}
	}
	return nil
}

func invalid(format string, args ...any) error {
	return msg.Errorf(kerr.InvalidRequest, format, args...)
}

// rejected is the error for a valid request that the state of a link does not allow.
func rejected(format string, args ...any) error {
	return msg.Errorf(kerr.PolicyViolation, format, args...)
}

// load looks at the link again.
func (c *change) load() error {
	image, link, err := c.m.find(c.link.Name)
	c.image, c.link = image, msg.ClusterLink{Name: c.link.Name}
	if err == nil {
		c.link = *link
	}
	topics := map[string]msg.LinkTopic{}
	for name, t := range c.link.Topics {
		if stateOf(image, &c.link, name) != "" {
			topics[name] = t
		}
	}
	c.link.Topics = topics
	return err
}

func (c *change) exists() bool { return c.link.Version > 0 }

func (c *change) say(format string, args ...any) {
	c.out.Changes = append(c.out.Changes, fmt.Sprintf(format, args...))
}

const (
	// decisionTimeout is how long a change waits for the controller.
	decisionTimeout = 10 * time.Second
	// patience is how long a request waits for other things before it responds that it is pending, and pollPause the time between looks.
	patience  = 2 * time.Second
	pollPause = 10 * time.Millisecond
	// topicsPerChange keeps the configs that change with a link within what the controller accepts in one request.
	topicsPerChange = 2000
)

// store writes the link with the configs of topics, unless this is a dry run, and loads the result.
func (c *change) store(ctx context.Context, topics []msg.LinkedConfigs) error {
	return c.decide(ctx, msg.AlterLink{Link: c.link, Topics: topics})
}

func (c *change) decide(ctx context.Context, q msg.AlterLink) error {
	if c.DryRun {
		return nil
	}
	if err := c.m.alter(ctx, q); err != nil {
		return err
	}
	c.partial = &c.out
	// A client may go to any node next. A node that does not respond can't prevent the change.
	c.unapplied = c.awaitNodes(ctx, func(version int64) bool { return q.Delete && version == 0 || !q.Delete && version > q.Link.Version })
	return nil
}

// awaitNodes waits until this node and all that respond run a version of the link that will do. It returns what it last waited for.
func (c *change) awaitNodes(ctx context.Context, suffices func(version int64) bool) string {
	waitsFor, _ := c.await(ctx, func() (string, error) {
		_ = c.load() // a link that is gone has version 0
		if !suffices(c.link.Version) {
			return "this node has not applied the change yet", nil
		}
		reports := c.m.gather(msg.AskLink{Name: c.link.Name, Brief: true}).byNode
		c.unheard = nil
		for _, n := range c.image.Nodes() {
			if _, heard := reports[n.ID]; !heard {
				c.unheard = append(c.unheard, n.ID)
			}
		}
		for _, node := range slices.Sorted(maps.Keys(reports)) {
			if !suffices(reports[node].Version) {
				return fmt.Sprintf("node %d has not applied the change yet", node), nil
			}
		}
		return "", nil
	})
	return waitsFor
}

func (m *Manager) alter(ctx context.Context, q msg.AlterLink) error {
	_, err := admin.AwaitDuring(ctx, m.o.Admin, decisionTimeout, func() *msg.AlterLink { return new(q) })
	return err
}

// await calls look until it waits for nothing or fails, or until patience is over. It returns what look last waited for.
func (c *change) await(ctx context.Context, look func() (waitsFor string, err error)) (string, error) {
	for began := c.m.clock.Now(); ; {
		waitsFor, err := look()
		if waitsFor == "" || err != nil || c.m.clock.Now().Sub(began) > patience || !clock.Sleep(ctx, c.m.clock, pollPause) {
			return waitsFor, err
		}
	}
}

// pause stays pending until the nodes report that they have stopped copying, since operators rely on a paused link writing nothing. A node
// that does not respond may be dead, so it only causes a warning.
func (c *change) pause(ctx context.Context) (err error) {
	if paused := c.link.Version; c.link.Paused {
		c.out.Pending = c.awaitNodes(ctx, func(version int64) bool { return version >= paused })
	} else {
		c.link.Paused = true
		c.say("pause link %s", c.link.Name)
		err = c.store(ctx, nil)
		c.out.Pending = c.unapplied
	}
	for _, node := range c.unheard {
		c.out.Warnings = append(c.out.Warnings, fmt.Sprintf("node %d has not confirmed the pause: if it runs, it may copy until it "+
			"reaches the other nodes again; stop it, or repeat the command when it is back", node))
	}
	return err
}

// resume leaves topics open that have failed over singly, unless the request names them: their applications may have moved for good.
func (c *change) resume(ctx context.Context) error {
	closed := c.topicsIn(msg.TopicClosed)
	switch {
	case slices.ContainsFunc(closed, func(name string) bool { return !isUndoing(c.link.Topics[name]) }):
		return c.unfinished()
	case c.link.FailedOver || c.Topics != nil || len(closed) > 0:
		return c.undoFailover(ctx)
	}
	isOnWayBack := func(name string) bool { return strings.HasPrefix(linkOf(c.image, name), linkapi.WayBackPrefix) }
	if open := slices.DeleteFunc(c.topicsIn(msg.TopicFailedOver), isOnWayBack); len(open) > 0 {
		c.out.Warnings = []string{someOf(open) + " still takes producers here: --topic undoes the failover of single topics"}
	}
	if !c.link.Paused {
		return nil
	}
	c.link.Paused = false
	c.say("resume link %s", c.link.Name)
	return c.store(ctx, nil)
}

func (c *change) unfinished() error {
	if application, holds := strings.CutPrefix(c.link.Name, linkapi.WayBackPrefix); holds {
		return rejected("link %s holds the topics of an application on its way back: run `troupe migrate back %s` again, or, if the "+
			"source is lost, open them with `troupe link failover %[1]s`", c.link.Name, application)
	}
	return rejected("link %s is part of a switchover, a failback or a resume that is not finished: run that command again", c.link.Name)
}

// topicsIn returns the sorted names of the topics in a state.
func (c *change) topicsIn(state msg.LinkTopicState) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.link.Topics)), func(name string) bool { return c.link.Topics[name].State != state })
}

func (c *change) delete(ctx context.Context) error {
	if !c.exists() {
		return nil
	}
	if len(c.topicsIn(msg.TopicClosed))+len(c.topicsIn(msg.TopicRewinding)) > 0 {
		return c.unfinished()
	}
	if err := c.checkLosses(c.pendingFailback(ctx)); err != nil {
		return err
	}
	c.say("delete link %s", c.link.Name)
	if copies := copiesOf(c.image, &c.link); len(copies) > 0 {
		c.say("keep read-only: %s", someOf(namesOf(copies)))
	}
	if open := c.topicsIn(msg.TopicFailedOver); len(open) > 0 {
		c.say("give up the failback of: %s", someOf(open))
	}
	return c.remove(ctx)
}

// remove deletes the link.
func (c *change) remove(ctx context.Context) error {
	source := c.link.SourceCluster
	if err := c.decide(ctx, msg.AlterLink{Link: c.link, Delete: true}); err != nil {
		return err
	}
	return c.releaseRules(ctx, source)
}

// releaseRules makes the ACLs and quotas that come from a cluster this one's own, unless a link still copies from there.
func (c *change) releaseRules(ctx context.Context, source string) error {
	if c.DryRun || slices.ContainsFunc(c.m.image().Links(), func(l *msg.ClusterLink) bool { return l.SourceCluster == source }) {
		return nil
	}
	target, err := c.m.o.Connect()
	if err == nil {
		defer target.Close()
		err = importer.ReleaseRules(ctx, c.m.clock, target, requestTimeout, source, c.Handover != nil)
	}
	if err != nil {
		return fmt.Errorf("link %s is deleted, but its ACLs and quotas still count as those of cluster %s: %w", c.link.Name, source, err)
	}
	return nil
}

func namesOf(topics []*metadata.Topic) []string {
	names := make([]string, len(topics))
	for n, t := range topics {
		names[n] = t.Name
	}
	return names
}

// someOf lists the first few names, and the number of the others.
func someOf(names []string) string { return wording.SomeOf(names, 10) }
