package group

import (
	"hash/fnv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// streams is the kind of group whose members are the threads of a Kafka Streams application (KIP-1071). It is a consumer group that
// assigns the tasks of a topology in place of partitions.
//
// In addition to what holds for a consumer group, no member gets a task that another member of its process has in any role: they share
// the directory with its state.
type streams struct {
	*consumer
	topology *topology

	// layout and config are those of the image laidOut. Call refresh before reading them.
	laidOut *metadata.Image
	layout  layout
	config  streamsConfig

	// gathers is set from the first join of an empty group until its next target.
	gathers bool
	// pausedUntil is nextTargetAt without the configured interval.
	pausedUntil time.Time
	// shutdownBy is the member that has asked all to stop, or "". As in Kafka, it is not stored.
	shutdownBy string
	endpoints  endpoints
}

// streamsConfig has the configs of a streams group, beside its timeouts.
type streamsConfig struct {
	standbys               int
	tags                   []string
	initialDelay, interval time.Duration
}

// maxSpreadTags is how many of streams.rack.aware.assignment.tags count. Kafka Streams allows as many client tags.
const maxSpreadTags = 5

// refresh brings layout and config up to date.
func (k *streams) refresh(c *core, g *group) {
	if k.laidOut == c.image {
		return
	}
	number := func(name string) int64 { return parseNumber(c.groupConfig(g, name)) }
	k.laidOut, k.layout = c.image, k.topology.layOut(c.image)
	k.config = streamsConfig{
		standbys:     int(number("streams.num.standby.replicas")),
		initialDelay: milliseconds(number("streams.initial.rebalance.delay.ms")),
		interval:     milliseconds(number("streams.assignment.interval.ms")),
	}
	for tag := range strings.SplitSeq(orEmpty(c.groupConfig(g, "streams.rack.aware.assignment.tags")), ",") {
		if tag := strings.TrimSpace(tag); tag != "" && len(k.config.tags) < maxSpreadTags {
			k.config.tags = append(k.config.tags, tag)
		}
	}
}

func (*streams) unitName() string    { return "task" }
func (*streams) maxSize(c *core) int { return c.settings.streamsMaxSize }

func (k *streams) inputHash(c *core, g *group) int64 {
	k.refresh(c, g)
	var w writer
	w.int32(int32(k.config.standbys))
	writeArray(&w, k.config.tags, w.compact)
	for _, name := range k.topology.topics {
		w.int32(k.layout.existing[name])
	}
	h := fnv.New64a()
	h.Write(w)
	return int64(h.Sum64())
}

// obstacles are the journal's words for a layout's obstacle. They name no topics, as its readers may lack the permission for those.
var obstacles = map[int8]string{
	msg.MissingSourceTopics:          "source topics of the topology are missing",
	msg.IncorrectlyPartitionedTopics: "topics of the topology have the wrong number of partitions",
	msg.MissingInternalTopics:        "internal topics of the topology have not been created",
}

// assign gives nobody a task while the layout has an obstacle.
func (k *streams) assign(c *core, g *group) (map[string]assignment, string) {
	k.refresh(c, g)
	if k.layout.obstacle != nil {
		c.addEvent(g, targetFailed, "", 0, obstacles[k.layout.obstacle.Code])
	}
	target, size := assignTasks(k), k.size()
	for _, m := range k.members.list {
		size += target[m.id].count() + len(m.thread.Offsets)
	}
	pause := pauseFor(size)
	k.gathers, k.pausedUntil, k.nextTargetAt = false, c.now.Add(pause), c.now.Add(max(pause, k.config.interval))
	return target, stickyAssignor
}

func (k *streams) expire(c *core, g *group) {
	before := k.size()
	k.consumer.expire(c, g)
	if k.size() < before {
		k.handleLoss(c, g)
	}
}

// handleLoss follows the removal of members. Their tasks don't wait for the configured interval. That also keeps one that returns
// from getting its old epoch, in which its late commits would pass.
func (k *streams) handleLoss(c *core, g *group) {
	if k.empty() {
		k.shutdownBy, k.endpoints = "", endpoints{}
		c.enterTarget(g, "there are no members to assign tasks to")
	} else if !k.gathers {
		k.nextTargetAt = k.pausedUntil
	}
}

// join makes a group without members a classic one. The two protocols can't be mixed.
func (k *streams) join(c *core, g *group, q *msg.JoinGroup) error {
	if !k.empty() {
		return kerr.InconsistentGroupProtocol
	}
	return k.consumer.join(c, g, q)
}

func (*streams) leave(*core, *group, *msg.LeavingMember) error { return kerr.UnknownMemberID }

func (k *streams) expiryBase(c *core, topic string, committed time.Time) (time.Time, bool) {
	return k.unusedSince(committed), !k.reads(c, topic)
}

func (k *streams) measure(c *core) int {
	n := k.consumer.measure(c) + k.topology.bytes + k.endpoints.bytes
	for _, m := range k.members.list {
		if m.thread != nil { // else it is just being added
			n += m.thread.measure()
		}
	}
	return n
}
