package group

import (
	"encoding/hex"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/statelog"
	"github.com/troupe/troupe/wal/record"
)

// request is a request to the coordinator.
type request = statelog.Request

// randomness is the source of member ids.
type randomness interface{ Read([]byte) (int, error) }

// core coordinates the groups of one partition, without the actor around it. Its inputs are requests, committed records
// and the time. TakeEffects returns the records to write and the answers to give. The core's state runs ahead of the
// log: it is valid only once those records are committed. If they never are, the core must be discarded.
type core struct {
	// expirySuspended is set while the node's clock is not trusted. Timeouts go on.
	expirySuspended bool

	settings settings
	image    *metadata.Image
	random   randomness
	// now is the time of the current event.
	now time.Time

	groups map[string]*group
	alarms alarms
	// position is that of the last offset that was written to the log.
	position int64
	// rewoundTo is the image's LastRestart at the last rewindRestarted.
	rewoundTo int64
	// startedIn is the image at the last startAddedPartitions, or nil.
	startedIn     *metadata.Image
	memberRecords memberRecords
	// producers are the transactional producers that are known, by id.
	producers     map[int64]*producer
	registrations registrations
	// nextExpiry is when expired offsets are next removed.
	nextExpiry time.Time
	patterns   patterns
	lags       lags
	retention  retention
	unstarted  unstarted
	gaps       gaps
	// describing has the requests that wait for the ends of logs.
	describing []shareQuestion
	usage      usage
	// shareUsage has that of the groups with each prefix that has a share.
	shareUsage map[string]*usage
	out        statelog.Effects
}

func newCore(random randomness) *core {
	return &core{random: random, image: metadata.Empty(), groups: map[string]*group{}, producers: map[int64]*producer{},
		retention: retention{horizons: map[msg.TopicPartition]*horizon{}}, memberRecords: memberRecords{},
		unstarted: unstarted{names: map[string]bool{}, marks: map[string]queueMark{},
			retention: retention{horizons: map[msg.TopicPartition]*horizon{}}},
		gaps: gaps{jumps: map[groupPartition]gap{}, awaitStarts: map[*msg.ReadLogs][]gap{},
			awaitCauses: map[*msg.ReadDeletions][]gap{}}}
}

// TakeEffects returns the effects since the previous call.
func (c *core) TakeEffects() statelog.Effects {
	out := c.out
	c.out = statelog.Effects{}
	return out
}

// Count implements statelog.Core.
func (c *core) Count() int { return len(c.groups) }

func (c *core) write(r record.Record) { c.out.Records = append(c.out.Records, r) }

func (c *core) answer(q request, err error) {
	c.out.Answers = append(c.out.Answers, statelog.Answer{Request: q, Err: err})
}

// observe sets the cluster's image and the coordinator's configs.
func (c *core) observe(image *metadata.Image, s settings) {
	if image != c.image {
		c.patterns.update(c.image, image)
	}
	c.image, c.settings = image, s
}

// Handle processes a request. Its answer is among the effects, now or later.
func (c *core) Handle(q request, now time.Time) {
	c.now, c.patterns.budget = now, matchBudget
	c.rewindRestarted()
	c.startAddedPartitions()
	err := c.checkStorable(q)
	if err == nil {
		err = c.checkMemory(q)
	}
	if err != nil {
		c.answer(q, err)
		return
	}
	switch q := q.(type) {
	case *msg.JoinGroup:
		c.join(q)
	case *msg.SyncGroup:
		c.sync(q)
	case *msg.HeartbeatGroup:
		c.answer(q, c.heartbeat(q))
	case *msg.LeaveGroup:
		c.answer(q, c.leave(q))
	case *msg.CommitOffsets:
		if q.Transaction != nil {
			c.commitInTransaction(q)
			return
		}
		c.answer(q, c.commit(q))
	case *msg.WriteMarkers:
		c.writeMarkers(q)
	case *msg.FetchOffsets:
		c.answer(q, c.fetch(q))
	case *msg.DeleteOffsets:
		c.answer(q, c.deleteOffsets(q))
	case *msg.HeartbeatConsumer:
		c.answer(q, c.heartbeatConsumer(q))
	case *msg.HeartbeatStreams:
		c.answer(q, c.heartbeatStreams(q))
	case *msg.DescribeStreams:
		c.answer(q, c.describeStreams(q))
	case *msg.ListGroups:
		c.list(q)
		c.answer(q, nil)
	case *msg.DescribeGroup:
		c.answer(q, c.describe(q))
	case *msg.DeleteGroup:
		c.answer(q, c.deleteGroup(q))
	case *msg.ExplainGroup:
		c.answer(q, c.explain(q))
	default:
		c.handleShare(q)
	}
	c.assertGroups()
}

// handleShare processes a request about a share group.
func (c *core) handleShare(q request) {
	switch q := q.(type) {
	case *msg.HeartbeatShare:
		c.answer(q, c.heartbeatShare(q))
	case *msg.LoadShares:
		c.answer(q, c.loadShares(q))
	case *msg.SaveShares:
		c.saveShares(q)
		c.answer(q, nil)
	case *msg.DescribeShares:
		c.describeShares(q)
	case *msg.ResetShares:
		c.answer(q, c.resetShares(q))
	case *msg.DeleteShares:
		c.answer(q, c.deleteShares(q))
	default:
		c.answer(q, msg.Errorf(kerr.InvalidRequest, "a group coordinator does not know the request %T", q))
	}
}

// Tick handles everything that is due.
func (c *core) Tick(now time.Time) {
	c.now, c.patterns.budget = now, matchBudget
	c.rewindRestarted()
	c.startAddedPartitions()
	for {
		g := c.alarms.due(now)
		if g == nil {
			break
		}
		if c.groups[g.id] != g {
			continue
		}
		g.kind.expire(c, g)
		c.setAlarm(g, g.kind.deadline())
	}
	c.tickRegistrations()
	c.askAboutJumps()
	c.tickLags()
	c.tickUnstarted()
	if !now.Before(c.nextExpiry) {
		c.expireOffsets()
		c.nextExpiry = now.Add(c.settings.expiryInterval)
	}
	c.assertGroups()
}

// NextDeadline returns the time at which Tick has something to do.
func (c *core) NextDeadline() time.Time {
	next := c.nextExpiry
	if at, some := c.alarms.first(); some && at.Before(next) {
		next = at
	}
	if at := c.registrations.wakeAt; !at.IsZero() && at.Before(next) {
		next = at
	}
	if at := c.gaps.deadline(c.now); !at.IsZero() && at.Before(next) {
		next = at
	}
	if at := c.unstarted.due; !at.IsZero() && at.Before(next) {
		next = at
	}
	if at := c.lags.deadline(); !at.IsZero() && at.Before(next) {
		next = at
	}
	return next
}

// setAlarm schedules a check of the group at the given time or earlier. The zero time is ignored.
func (c *core) setAlarm(g *group, at time.Time) {
	if at.IsZero() || !g.nextAlarm.IsZero() && !at.Before(g.nextAlarm) {
		return
	}
	g.nextAlarm = at
	c.alarms.set(g, at)
}

// Stop answers all parked requests, because the core is about to be discarded.
func (c *core) Stop(err error) {
	c.refuseRegistrations(err)
	c.refuseShareQuestions(err)
	for _, g := range c.sorted() {
		g.kind.refuseParked(c, g, err)
	}
}

// newID returns a unique member id: the prefix, a dash, and a random UUID.
func (c *core) newID(prefix string) (string, error) {
	var raw [16]byte
	if n, err := c.random.Read(raw[:]); err != nil || n < len(raw) {
		return "", msg.Errorf(kerr.UnknownServerError, "making a member's id: got %d random bytes, error %v", n, err)
	}
	raw[6], raw[8] = raw[6]&0x0f|0x40, raw[8]&0x3f|0x80
	text := hex.EncodeToString(raw[:])
	id := text[:8] + "-" + text[8:12] + "-" + text[12:16] + "-" + text[16:20] + "-" + text[20:]
	if prefix == "" {
		return id, nil
	}
	return prefix + "-" + id, nil
}
