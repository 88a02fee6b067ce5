package brokersim

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker"
)

// Group is a consumer group whose members read the same topic. Its coordinator is the product's own. The members are
// simulated (group_member.go) and use the classic protocol (group_classic.go) or the consumer protocol
// (group_consumer.go).
//
// Members have places, numbered from 1. A process that has died or left is replaced by another one at its place, like a
// pod.
type Group struct {
	cluster *Cluster
	random  *rand.Rand
	name    string
	topic   *topic
	o       groupOptions
	// places are the current processes by place, members all processes that ever existed.
	places  []*member
	members []*member
	book    *groupBook
}

type groupOptions struct {
	topic   string
	members int
	static  bool
	speak   []protocol // protocols of the places, in turn
	// These are settings of the members' clients.
	session, rebalance, heartbeat time.Duration
	poll, commit                  time.Duration
	handsShake                    bool
	handOver                      time.Duration // the maximum time that a member needs to revoke partitions
	late                          bool          // some commits are sent later than they are made
}

// protocol is the protocol that a member uses.
type protocol int

const (
	eager       protocol = iota // the classic protocol; members revoke all partitions before a rebalance
	cooperative                 // the classic protocol; members revoke only partitions that move (KIP-429)
	consumer                    // the consumer protocol (KIP-848)
	streaming                   // the streams protocol (KIP-1071)
)

func (p protocol) String() string {
	return [...]string{"eager", "cooperative", "consumer", "streams"}[p]
}

// knowsEpochs reports whether the coordinator assigns.
func (p protocol) knowsEpochs() bool { return p >= consumer }

// GroupOption configures a group. Settings without an option are drawn from the seed.
type GroupOption func(*groupOptions)

// Members sets the initial number of members.
func Members(n int) GroupOption { return func(o *groupOptions) { o.members = n } }

// Reads sets the topic that the group reads. By default it is the one that was created last.
func Reads(topic string) GroupOption { return func(o *groupOptions) { o.topic = topic } }

// Static gives each place an instance id, which successive processes at the place use.
func Static() GroupOption { return func(o *groupOptions) { o.static = true } }

// Eager, Cooperative and Consumer set the members' protocol: the classic protocol where members revoke all partitions
// before a rebalance, the classic protocol where they revoke only partitions that move to another member, and the
// consumer protocol (KIP-848).
func Eager() GroupOption       { return speaking(eager) }
func Cooperative() GroupOption { return speaking(cooperative) }
func Consumer() GroupOption    { return speaking(consumer) }

// Mixed alternates the members' protocols between the cooperative classic protocol and the consumer protocol.
func Mixed() GroupOption { return speaking(cooperative, consumer) }

func speaking(p ...protocol) GroupOption { return func(o *groupOptions) { o.speak = p } }

// streamGroups is the random stream of the first group. Each group has its own.
const streamGroups = 1000

// drawGroup draws all settings from the seed. A minority of groups is static, and all protocols occur.
func drawGroup(r *rand.Rand) groupOptions {
	return groupOptions{
		members: 2 + r.IntN(4), static: r.IntN(3) == 0, handsShake: r.IntN(3) > 0,
		speak: [][]protocol{{eager}, {cooperative}, {cooperative}, {consumer}, {consumer}, {cooperative, consumer},
			{eager, consumer}}[r.IntN(7)],
		session:   time.Duration(6+r.IntN(3)) * time.Second,
		rebalance: time.Duration(4+r.IntN(5)) * time.Second,
		heartbeat: []time.Duration{300, 600, 1200}[r.IntN(3)] * time.Millisecond,
		poll:      []time.Duration{100, 250, 500}[r.IntN(3)] * time.Millisecond,
		handOver:  []time.Duration{0, 100, 1500}[r.IntN(3)] * time.Millisecond, late: r.IntN(2) == 0,
		commit: []time.Duration{300, 1000, 2000}[r.IntN(3)] * time.Millisecond,
	}
}

// consumerSession is the session timeout of members that speak the consumer protocol.
const consumerSession = 6 * time.Second

// groupConfigs returns the nodes' configs for groups: timeouts that fit into a simulation, and few partitions of the
// offsets topic.
func groupConfigs(r *rand.Rand) map[string]string {
	return map[string]string{
		"offsets.topic.num.partitions":             fmt.Sprint(1 + r.IntN(2)),
		"group.initial.rebalance.delay.ms":         fmt.Sprint([]int{0, 500, 1500}[r.IntN(3)]),
		"group.consumer.session.timeout.ms":        fmt.Sprint(consumerSession.Milliseconds()),
		"group.consumer.min.session.timeout.ms":    fmt.Sprint(consumerSession.Milliseconds()),
		"group.consumer.heartbeat.interval.ms":     fmt.Sprint([]int{400, 1000}[r.IntN(2)]),
		"group.consumer.min.heartbeat.interval.ms": "400",
		"group.consumer.migration.policy":          "bidirectional",
		"group.consumer.assignors":                 "uniform,range",

		"group.streams.session.timeout.ms":         fmt.Sprint(consumerSession.Milliseconds()),
		"group.streams.min.session.timeout.ms":     fmt.Sprint(consumerSession.Milliseconds()),
		"group.streams.heartbeat.interval.ms":      "1000",
		"group.streams.min.heartbeat.interval.ms":  "1000",
		"group.streams.initial.rebalance.delay.ms": "500",
		"group.streams.num.standby.replicas":       "1",

		"transaction.state.log.num.partitions":                        "2",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms": "300",
	}
}

// Group starts a group with that name, which reads until Check.
func (c *Cluster) Group(name string, opts ...GroupOption) *Group {
	r := c.Stream(streamGroups + uint64(len(c.groups)))
	g := &Group{cluster: c, random: r, name: name, o: drawGroup(r)}
	for _, opt := range opts {
		opt(&g.o)
	}
	for _, t := range c.topics {
		if t.name == g.o.topic || g.o.topic == "" && t.name[0] != '_' {
			g.topic = t
		}
	}
	if g.topic == nil {
		c.violated("group", "group %s is to read topic %q, which was not made before: call CreateTopic first", name, g.o.topic)
		return g
	}
	g.book = newGroupBook(g)
	c.groups = append(c.groups, g)
	c.trace.line(c.Now(), "group %s reads %s: %+v", name, g.topic.name, g.o)
	for range g.o.members {
		g.Join()
	}
	return g
}

// Join adds a member at a new place, and returns the place's number.
func (g *Group) Join() int {
	g.places = append(g.places, nil)
	place := len(g.places)
	g.start(place, g.o.speak[(place-1)%len(g.o.speak)])
	return place
}

// start starts a process at a place.
func (g *Group) start(place int, speaks protocol) {
	m := newMember(g, place, speaks)
	g.places[place-1] = m
	g.members = append(g.members, m)
	g.cluster.trace.line(g.cluster.Now(), "member %s starts: %v", m, speaks)
	m.begin()
}

// Kill ends a member's process at once. The coordinator is not notified.
func (g *Group) Kill(place int) {
	if m := g.places[place-1]; !m.life.dead {
		g.cluster.trace.line(g.cluster.Now(), "member %s is killed", m)
		m.end()
	}
}

// Leave makes a member commit, leave as its protocol specifies, and end. A static member just ends, and keeps its
// place.
func (g *Group) Leave(place int) { g.places[place-1].goodbye() }

// Pause stops a member's process for a while, as SIGSTOP does. After more than its session timeout it returns as a
// zombie, which believes that it still owns partitions that others were assigned meanwhile.
func (g *Group) Pause(place int, d time.Duration) {
	m := g.places[place-1]
	if m.life.dead || m.life.paused {
		return
	}
	g.cluster.trace.line(g.cluster.Now(), "member %s pauses for %v", m, d)
	m.life.paused = true
	g.cluster.clock.AfterFunc(d, m.resume)
}

// Restart starts another process at a place. A running process is killed. A paused one is replaced, and learns that
// when it continues.
func (g *Group) Restart(place int) { g.restart(place, g.places[place-1].speaks) }

func (g *Group) restart(place int, speaks protocol) {
	if m := g.places[place-1]; !m.life.paused {
		g.Kill(place)
	}
	g.start(place, speaks)
}

// offsetsTopic creates the offsets topic if it does not exist, as a node does when it is asked for a coordinator.
func (c *Cluster) offsetsTopic(asked *node) {
	if c.makesOffsets {
		return
	}
	c.makesOffsets = true
	image := asked.inside.Image()
	layers := configs.Node{ID: asked.id, Static: c.static}.Broker(image)
	q := &msg.CreateTopics{Topics: []*msg.NewTopic{broker.NewInternalTopic(msg.OffsetsTopic, image, layers)}}
	c.ask(q, func(error) { c.makesOffsets = false })
	c.clock.AfterFunc(requestTimeout, func() { c.makesOffsets = false })
}

// WatchesOffsets reports whether the offsets topic exists. If so, it is watched from now on.
func (c *Cluster) WatchesOffsets() bool {
	return c.offsets != msg.TopicID{} || c.made(msg.OffsetsTopic)
}
