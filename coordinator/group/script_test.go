package group

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/coordinator/statelog"
	"github.com/troupe/troupe/coordinator/statelog/fakelog"
	"github.com/troupe/troupe/wal/record"
)

// countingRandom is randomness that counts, so that ids are easy to read.
type countingRandom struct{ n byte }

func (c *countingRandom) Read(p []byte) (int, error) {
	clear(p)
	c.n++
	p[len(p)-1] = c.n
	return len(p), nil
}

// startTime is when every script begins.
var startTime = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// coreTest is a core and the log that it writes.
type coreTest struct {
	t            *testing.T
	core         *core
	now          time.Time
	log          writtenLog
	questions    []*msg.AddToTransaction // to transaction coordinators, not answered yet
	unanswered   []msg.Message           // the questions about logs
	requestNames map[request]string      // what the script calls a request that is not answered
	image        *metadata.Image
	set          settings
	out          strings.Builder
}

func newCoreTest(t *testing.T) *coreTest {
	s := &coreTest{t: t, now: startTime, requestNames: map[request]string{}, image: metadatatest.New(t).Image()}
	s.set = settingsOf(s.image, 1, map[string]string{"group.min.session.timeout.ms": "1000", "offset.metadata.max.bytes": "10"})
	s.core = newCore(&countingRandom{})
	s.begin()
	return s
}

func (s *coreTest) begin() {
	s.core.observe(s.image, s.set)
	s.core.finishLoading(s.now)
}

// TestCore runs the scripts of testdata/core. Commands are requests, with the arguments below; each begins with the name of
// the client, which is the client's id too. A member id NAME#07 is the client's, with the seventh UUID.
//
//	join, sync, heartbeat, leave                  the classic protocol; join takes protocols=(a,b), meta=x, or topics=(t,u)
//	consume                                       a heartbeat of the consumer protocol
//	commit, fetch, forget, list, describe, delete, why
//	commit ... producer=ID/EPOCH txn=x version=1  a commit that is part of a transaction; the version is 2 if it is left out
//	fetch ... stable                              fetch with RequireStable
//	marker NAME commit producer=ID/EPOCH          ends a transaction; without commit, it aborts it; takes version and coordinator
//	answer                                        a transaction coordinator answers the oldest question; takes an error, and latest
//	topic NAME=PARTITIONS ..., drop NAME          what the image has
//	after 5s                                      time passes, and what is due is done when it is due
//	reload                                        another coordinator takes over: all that was written is replayed
//	compact                                       the log is compacted, and another coordinator takes over
//	config name=value
//
// Every command prints what is answered, and the records that are written before, with a plus, or a minus for tombstones.
func TestCore(t *testing.T) {
	datadriven.Walk(t, "testdata/core", func(t *testing.T, path string) {
		s := newCoreTest(t)
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			s.out.Reset()
			s.run(d)
			s.print()
			if s.out.Len() == 0 {
				return "nothing\n"
			}
			return s.out.String()
		})
	})
}

func (s *coreTest) run(d *datadriven.TestData) {
	if q := s.parseRequest(d); q != nil {
		s.requestNames[q] = d.CmdArgs[0].Key
		s.core.Handle(q, s.now)
		return
	}
	switch d.Cmd {
	case "after":
		s.advance(duration(s.t, d.CmdArgs[0].Key))
	case "reload":
		s.core.Stop(kerr.NotCoordinator)
		s.print()
		s.reload(s.log)
	case "compact":
		s.core.Stop(kerr.NotCoordinator)
		s.print()
		s.log = fakelog.Compacted(s.log)
		for _, b := range s.log {
			s.out.WriteString(describeBatch(b))
		}
		s.reload(s.log)
	case "answer":
		s.answerQuestion(d)
	case "config":
		config := map[string]string{"group.min.session.timeout.ms": "1000", "offset.metadata.max.bytes": "10"}
		for _, a := range d.CmdArgs {
			config[a.Key] = a.Vals[0]
		}
		s.set = settingsOf(s.image, 1, config)
		s.core.observe(s.image, s.set)
	case "topic":
		for _, a := range d.CmdArgs {
			s.topic(a.Key, number(s.t, a.Vals[0]))
		}
	case "drop":
		s.drop(d.CmdArgs[0].Key)
	default:
		s.t.Fatalf("%s: unknown command %s", d.Pos, d.Cmd)
	}
}

func (s *coreTest) reload(log writtenLog) {
	s.log, s.questions = log, nil
	s.core = newCore(s.core.random)
	log.replay(s.core, func(err error) { fmt.Fprintf(&s.out, "unreadable: %v\n", err) })
	s.begin()
}

func countEffects(out statelog.Effects) int {
	return len(out.Answers) + len(out.Records) + len(out.Batches) + len(out.Sends)
}

// advance lets time pass.
func (s *coreTest) advance(d time.Duration) {
	until := s.now.Add(d)
	for at := s.core.NextDeadline(); !at.After(until); at = s.core.NextDeadline() {
		s.now = at
		before := countEffects(s.core.out)
		s.core.Tick(at)
		if countEffects(s.core.out) > before {
			fmt.Fprintf(&s.out, "at %s\n", at.Sub(startTime))
			s.print()
		}
	}
	s.now = until
}

// topicNamed gives a topic an id that is easy to read.
func topicNamed(name string) msg.TopicID {
	var id msg.TopicID
	copy(id[:], name)
	return id
}

func (s *coreTest) topic(name string, partitions int) {
	s.image = metadatatest.From(s.t, s.image).Topic(name, topicNamed(name), partitions).Image()
	s.core.observe(s.image, s.set)
}

func (s *coreTest) drop(name string) {
	topic, _ := s.image.Topic(name)
	s.apply(metadata.TopicDeleted{ID: topic.ID})
}

func (s *coreTest) apply(records ...metadata.Record) {
	s.image = metadatatest.From(s.t, s.image).Apply(records...).Image()
	s.core.observe(s.image, s.set)
}

// print shows what the core wants done, and does it.
func (s *coreTest) print() {
	out := s.core.TakeEffects()
	before := len(s.log)
	s.log.add(out, s.now)
	for _, b := range s.log[before:] {
		s.out.WriteString(describeBatch(b))
	}
	for _, m := range out.Sends {
		q, is := m.(*msg.AddToTransaction)
		if !is {
			s.unanswered = append(s.unanswered, m)
			continue
		}
		s.questions = append(s.questions, q)
		s.out.WriteString(describeQuestion(q))
	}
	for _, a := range out.Answers {
		fmt.Fprintf(&s.out, "%s\n", strings.TrimRight(short(s.requestNames[a.Request]+": "+describeAnswer(a.Request, a.Err)), " "))
		delete(s.requestNames, a.Request)
	}
}

var uuid = regexp.MustCompile(`-?00000000-0000-4000-8000-0000000000([0-9a-f]{2})`)

func short(s string) string { return uuid.ReplaceAllString(s, "#$1") }

// fullID is the id that short has made shorter.
func fullID(id string) string {
	name, n, ok := strings.Cut(id, "#")
	if !ok {
		return id
	}
	if name != "" {
		name += "-"
	}
	return name + "00000000-0000-4000-8000-0000000000" + n
}

func number(t *testing.T, text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func duration(t *testing.T, text string) time.Duration {
	d, err := time.ParseDuration(text)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// describeAnswer prints the answer to a request.
func describeAnswer(q request, err error) string {
	if err != nil {
		text := strings.TrimPrefix(kerr.ErrorForCode(msg.Code(err)).(*kerr.Error).Message, "")
		if j, ok := q.(*msg.JoinGroup); ok && j.NewMemberID != "" {
			text += " " + j.NewMemberID
		}
		return text
	}
	switch q := q.(type) {
	case *msg.JoinGroup:
		text := fmt.Sprintf("generation %d as %s, leader %s, %s", q.Generation, q.NewMemberID, q.Leader, orEmpty(q.Protocol))
		for _, m := range q.Members {
			text += fmt.Sprintf(" [%s %s]", m.ID, reading(m.Metadata))
		}
		if q.Skip {
			text += " skip the assignment"
		}
		return text
	case *msg.SyncGroup:
		return fmt.Sprintf("assigned %q by %s", having(q.Assignment), orEmpty(q.Chosen))
	case *msg.LeaveGroup:
		var each []string
		for _, m := range q.Members {
			each = append(each, m.ID+" "+code(m.Err))
		}
		return strings.Join(each, ", ")
	case *msg.CommitOffsets:
		return offsetErrors(q.Offsets)
	case *msg.DeleteOffsets:
		return offsetErrors(q.Offsets)
	case *msg.FetchOffsets:
		var each []string
		for _, o := range q.Offsets {
			text := fmt.Sprintf("%s/%d=%d %s", o.Topic, o.Partition, o.Offset, o.Metadata)
			if o.Err != nil {
				text += code(o.Err)
			}
			each = append(each, text)
		}
		return strings.Join(each, ", ")
	case *msg.ListGroups:
		groups := []string{}
		for _, g := range q.Groups {
			groups = append(groups, fmt.Sprintf("{%s %s %s %s}", g.ID, g.ProtocolType, g.State, g.Type))
		}
		return fmt.Sprint(groups)
	case *msg.DescribeGroup:
		return describeGroup(q)
	case *msg.HeartbeatConsumer:
		text := fmt.Sprintf("%s in epoch %d", q.NewMemberID, q.NewEpoch)
		if q.Assignment != nil {
			text += " has " + named(*q.Assignment)
		}
		return text
	case *msg.ExplainGroup:
		text := ""
		for _, e := range q.Events {
			text += fmt.Sprintf("\n  %s %s %s (%d) after %s: %s", e.At.Sub(startTime), e.What, e.Member, e.Generation, e.Took, e.Why)
		}
		for _, p := range q.Partitions {
			text += fmt.Sprintf("\n  %s/%d at %d, %.3g/s, %s", p.Topic, p.Partition, p.Committed, p.Rate, p.Member)
		}
		return text + describePendingOffsets(q.Pending)
	case *msg.WriteMarkers:
		text := code(q.Markers[0].Err)
		if n := q.Markers[0].OpenNumber; n != 0 {
			text += fmt.Sprintf(", transaction %d is open", n)
		}
		return text
	}
	return "yes"
}

func describeGroup(q *msg.DescribeGroup) string {
	text := fmt.Sprintf("%s %s %s%s epoch %d/%d", q.State, q.ProtocolType, q.Protocol, q.Assignor, q.Epoch, q.AssignmentEpoch)
	for _, m := range q.Members {
		text += fmt.Sprintf("\n  %s", m.ID)
		if q.Consumer {
			text += fmt.Sprintf(" epoch %d, has %s, is to have %s, classic %v", m.Epoch, named(m.Assigned), named(m.Target), m.Classic)
		} else {
			text += fmt.Sprintf(" %q %q", reading(m.Metadata), having(m.Assignment))
		}
	}
	return text
}

func named(topics []msg.AssignedTopic) string {
	var each []string
	for _, t := range topics {
		each = append(each, fmt.Sprintf("%s%v", strings.TrimRight(string(t.Topic[:]), "\x00"), t.Partitions))
	}
	return "(" + strings.Join(each, " ") + ")"
}

func offsetErrors(offsets []msg.CommittedOffset) string {
	var each []string
	for _, o := range offsets {
		each = append(each, fmt.Sprintf("%s/%d %s", o.Topic, o.Partition, code(o.Err)))
	}
	return strings.Join(each, ", ")
}

func code(err error) string {
	if err == nil {
		return "yes"
	}
	return kerr.ErrorForCode(msg.Code(err)).(*kerr.Error).Message
}

// reading returns a member's subscription, as text or in the format of the protocol type consumer.
func reading(b []byte) string {
	if s, err := parseSubscription(b); err == nil && len(b) > 1 && b[0] == 0 {
		return strings.TrimSpace("reads " + strings.Join(s.topics, ",") + " " + owning(s.owned))
	}
	return string(b)
}

// having returns a member's assignment, as text or in the format of the protocol type consumer.
func having(b []byte) string {
	if a, err := parseAssignment(b); err == nil && len(b) > 1 && b[0] == 0 {
		return "has " + owning(a)
	}
	return string(b)
}

func owning(topics []ownedTopic) string {
	var each []string
	for _, t := range topics {
		each = append(each, fmt.Sprintf("%s%v", t.topic, t.partitions))
	}
	return strings.Join(each, " ")
}

// describeRecord prints a record of the log.
func describeRecord(r record.Record) string {
	k := newReader(r.Key)
	version := k.Int16()
	id := k.string()
	text := "+ "
	if r.Value == nil {
		text = "- "
	}
	switch version {
	case offsetKey:
		text += fmt.Sprintf("offset %s %s/%d", id, k.string(), k.Int32())
		if v, err := readOffset(r.Value); r.Value != nil && err == nil {
			text += fmt.Sprintf(" = %d %s", v.offset, v.metadata)
		}
	case classicKey:
		text += "classic " + id
		if v, err := readClassic(r.Value); r.Value != nil && err == nil {
			text += fmt.Sprintf(" %s generation %d, protocol %q, leader %q", v.state, v.generation, v.protocol, v.leader)
			for _, m := range v.members.list {
				text += fmt.Sprintf(" [%s %q]", m.id, having(m.assignment))
			}
		}
	case consumerKey, targetKey:
		text += map[int16]string{consumerKey: "epoch ", targetKey: "target epoch "}[version] + id
		if v, _, err := readConsumer(r.Value); r.Value != nil && err == nil {
			text += fmt.Sprintf(" = %d", v)
		}
	default:
		text += describeMemberRecord(version, id, k.string(), r.Value)
	}
	return strings.TrimRight(text, " ")
}

func describeMemberRecord(version int16, id, member string, value []byte) string {
	switch version {
	case memberKey:
		var m consumerMember
		if value == nil || readConsumerMember(value, &m) != nil {
			return fmt.Sprintf("member %s %s", id, member)
		}
		return fmt.Sprintf("member %s %s reads %v%s", id, member, m.topics, orEmpty(m.pattern))
	case targetMemberKey:
		a, _ := readTarget(value)
		return fmt.Sprintf("target %s %s %s", id, member, showAssignment(a))
	case currentKey:
		v, _ := readCurrent(value)
		return fmt.Sprintf("current %s %s epoch %d after %d state %d has %s gives up %s", id, member, v.epoch, v.previous, v.state,
			showAssignment(v.assigned), showAssignment(v.revoking))
	}
	return "record"
}

func showAssignment(a assignment) string {
	var all []msg.AssignedTopic
	for _, t := range a.topics() {
		all = append(all, msg.AssignedTopic{Topic: t, Partitions: a[t]})
	}
	return named(all)
}

// arguments are a command's, by name.
type arguments struct {
	t *testing.T
	m map[string][]string
}

func argumentsOf(t *testing.T, d *datadriven.TestData) arguments {
	a := arguments{t, map[string][]string{}}
	for _, arg := range d.CmdArgs {
		a.m[arg.Key] = arg.Vals
	}
	return a
}

func (a arguments) has(name string) bool { _, ok := a.m[name]; return ok }

func (a arguments) text(name, otherwise string) string {
	if v, ok := a.m[name]; ok {
		return strings.Join(v, ",")
	}
	return otherwise
}

func (a arguments) id(name string) string { return fullID(a.text(name, "")) }

func (a arguments) optional(name string) *string {
	if !a.has(name) {
		return nil
	}
	v := a.text(name, "")
	return &v
}

func (a arguments) number(name string, otherwise int) int {
	if !a.has(name) {
		return otherwise
	}
	return number(a.t, a.text(name, ""))
}

func (a arguments) duration(name string, otherwise time.Duration) time.Duration {
	if !a.has(name) {
		return otherwise
	}
	return duration(a.t, a.text(name, ""))
}

// offsets reads t/0=5 and the like; of is the id of their topic, where it is not left out.
func (a arguments) offsets() []msg.CommittedOffset {
	var all []msg.CommittedOffset
	for _, key := range slices.Sorted(maps.Keys(a.m)) {
		topic, rest, ok := strings.Cut(key, "/")
		if !ok {
			continue
		}
		o := msg.CommittedOffset{Topic: topic, Partition: int32(number(a.t, rest)), LeaderEpoch: int32(a.number("leader", -1)),
			Metadata: a.text("meta", "")}
		if a.has("of") {
			o.TopicID = topicNamed(a.text("of", ""))
		}
		if v := a.m[key]; len(v) > 0 {
			o.Offset = int64(number(a.t, v[0]))
		}
		all = append(all, o)
	}
	return all
}
