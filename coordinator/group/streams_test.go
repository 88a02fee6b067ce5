package group

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/statelog/fakelog"
	"github.com/troupe/troupe/test/long"
)

// application is the threads of a streams group, with what each believes to have.
type application struct {
	*coreTest
	threads []*testThread
}

type testThread struct {
	id, process string
	epoch       int32
	// has are its tasks, and given those that it is changing to.
	has, given msg.TaskRoles
	// next is when it was asked to send a heartbeat.
	next time.Time
}

// newApplication has six stateful and five stateless tasks.
func newApplication(t *testing.T, standbys int) *application {
	a := &application{coreTest: newCoreTest(t)}
	a.set = settingsOf(a.image, 1, map[string]string{"group.streams.num.standby.replicas": fmt.Sprint(standbys),
		"group.streams.rack.aware.assignment.tags": "zone"})
	a.topic("in", 6)
	a.topic("log", 6)
	a.topic("other", 5)
	return a
}

// heartbeat reports the thread's tasks. The first letter of its process is its zone.
func (m *testThread) heartbeat() *msg.HeartbeatStreams {
	none := []msg.Tasks{}
	q := &msg.HeartbeatStreams{
		HeartbeatConsumer: msg.HeartbeatConsumer{Group: "g", MemberID: m.id, Epoch: m.epoch, RebalanceTimeout: time.Hour},
		Tasks:             msg.TaskRoles{Active: append(none, m.has.Active...), Standby: append(none, m.has.Standby...), Warmup: none},
	}
	if m.epoch == 0 {
		q.Process, q.Tags, q.Endpoint = &m.process, map[string]string{"zone": m.process[:1]}, &msg.QueryEndpoint{Host: m.process}
		q.Topology = &msg.Topology{Subtopologies: []msg.Subtopology{
			{ID: "0", Sources: []string{"in"}, Changelogs: []msg.TopologyTopic{{Name: "log"}}}, {ID: "1", Sources: []string{"other"}}}}
	}
	return q
}

func (a *application) start(id, process string) *testThread {
	m := &testThread{id: id, process: process, next: a.now}
	a.threads = append(a.threads, m)
	return m
}

func (a *application) kill(m *testThread) {
	a.threads = slices.DeleteFunc(a.threads, func(other *testThread) bool { return other == m })
}

func (a *application) leave(m *testThread) {
	m.epoch = leaveEpoch
	a.handle(m.heartbeat())
	a.kill(m)
}

// beat sends a heartbeat. Like Kafka Streams, the thread reports new tasks at once, and lost ones only when it has closed them.
func (a *application) beat(m *testThread) {
	q := m.heartbeat()
	switch got, _ := a.handle(q); got {
	case "yes":
		m.epoch, m.given, m.next = q.NewEpoch, *q.NewTasks, a.now.Add(q.Interval)
		if slices.ContainsFunc(taskNames(m.given.Active, m.given.Standby), m.lacks) {
			m.has, m.next = m.given, a.now
		}
	case kerr.FencedMemberEpoch.Message:
		m.epoch, m.has, m.given = 0, msg.TaskRoles{}, msg.TaskRoles{}
	default:
		a.t.Fatalf("heartbeat of %s: got %s", m.id, got)
	}
}

func (m *testThread) lacks(task string) bool {
	return !slices.Contains(taskNames(m.has.Active, m.has.Standby), task)
}

func taskNames(lists ...[]msg.Tasks) (all []string) {
	for _, tasks := range slices.Concat(lists...) {
		for _, p := range tasks.Partitions {
			all = append(all, fmt.Sprint(tasks.Subtopology, "_", p))
		}
	}
	return all
}

// runners returns the thread of each active task. It fails if a task is active twice, or twice in a process.
func (a *application) runners() map[string]*testThread {
	active, held := map[string]*testThread{}, map[string]bool{}
	for _, m := range a.threads {
		for _, task := range taskNames(m.has.Active) {
			if active[task] != nil {
				a.t.Fatalf("task %s is active in %s and %s", task, m.id, active[task].id)
			}
			active[task] = m
		}
		for _, task := range taskNames(m.has.Active, m.has.Standby) {
			if held[task+m.process] {
				a.t.Fatalf("task %s is twice in process %s", task, m.process)
			}
			held[task+m.process] = true
		}
	}
	return active
}

// work lets the threads follow their intervals for some time, and returns for how much of it a task was not active.
func (a *application) work(d time.Duration) (paused time.Duration) {
	for end := a.now.Add(d); a.now.Before(end); {
		m := slices.MinFunc(a.threads, func(x, y *testThread) int { return x.next.Compare(y.next) })
		wait := max(min(m.next.Sub(a.now), end.Sub(a.now)), time.Millisecond)
		if len(a.runners()) < 11 {
			paused += wait
		}
		a.now = a.now.Add(wait)
		a.core.Tick(a.now)
		a.collectAnswers(nil)
		if !a.now.Before(m.next) {
			a.beat(m)
		}
		if !reflect.DeepEqual(m.has, m.given) {
			m.has, m.next = m.given, a.now
		}
	}
	return paused
}

func (a *application) description() *msg.DescribeStreams {
	q := &msg.DescribeStreams{DescribeGroup: msg.DescribeGroup{Group: "g"}}
	a.handle(q)
	return q
}

func (a *application) failOver() {
	before := a.description()
	a.reload(fakelog.Compacted(a.log))
	if after := a.description(); !reflect.DeepEqual(before, after) {
		a.t.Fatalf("after a failover: got %+v, want %+v", after, before)
	}
}

func TestTasksHaveOneRunnerAndOneHolderInEachProcess(t *testing.T) {
	for seed := range long.Size(30, 300) {
		r, standbys := rand.New(rand.NewPCG(uint64(seed), 0)), seed%3
		a := newApplication(t, standbys)
		a.start("first", "a")
		for step := range 200 {
			a.now = a.now.Add(100 * time.Millisecond)
			switch m, n := a.threads[r.IntN(len(a.threads))], r.IntN(100); {
			case n < 5:
				a.start(fmt.Sprint(step), fmt.Sprint(r.IntN(3)))
			case n < 8 && len(a.threads) > 1:
				a.leave(m)
			case n < 10:
				a.failOver()
			case n < 20: // the response is lost
				m.has = m.given
				a.handle(m.heartbeat())
			case n < 45:
				m.has = m.given
			default:
				a.beat(m)
			}
			a.runners()
		}
		a.work(20 * time.Second)
		processes, copies := map[string]bool{}, 0
		for _, m := range a.threads {
			processes[m.process], copies = true, copies+len(taskNames(m.has.Standby))
			if n, share := len(taskNames(m.has.Active)), 11/len(a.threads); n != share && n != share+1 {
				t.Errorf("seed %d: %s has %d active tasks, want %d or one more", seed, m.id, n, share)
			}
		}
		if state, want := a.description().State, 6*min(standbys, len(processes)-1); state != "Stable" || len(a.runners()) != 11 ||
			copies != want {
			t.Fatalf("seed %d: got %s with %d tasks and %d standbys, want Stable with 11 and %d", seed, state, len(a.runners()), copies,
				want)
		}
	}
}

func TestTasksPauseBrieflyWhenMembersChange(t *testing.T) {
	a := newApplication(t, 1)
	x, y := a.start("x", "x"), a.start("y", "y")
	for _, tt := range []struct {
		what string
		do   func()
		most time.Duration
	}{
		{"the initial delay", func() {}, 3200 * time.Millisecond},
		{"a join", func() { a.start("z", "z") }, 150 * time.Millisecond},
		{"a leave", func() { a.leave(x) }, 5100 * time.Millisecond},
		{"a crash", func() { a.beat(y); a.kill(y) }, 45200 * time.Millisecond},
	} {
		tt.do()
		if got := a.work(time.Minute); got > tt.most {
			t.Errorf("%s paused tasks for %v, want at most %v", tt.what, got, tt.most)
		}
	}
}

func TestTasksOfAMemberThatLeavesGoToTheirStandbys(t *testing.T) {
	a := newApplication(t, 1)
	x, y, z := a.start("x", "x"), a.start("y", "y"), a.start("z", "z")
	a.work(time.Minute)
	before, had := a.runners(), map[string]testThread{"y": *y, "z": *z}
	a.leave(x)
	a.work(time.Minute)
	for task, m := range a.runners() {
		if earlier := had[m.id]; before[task] != x && before[task] != m || task[0] == '0' && earlier.lacks(task) {
			t.Errorf("task %s went from %s to %s, which had %v", task, before[task].id, m.id, earlier.has)
		}
	}
}

func TestANewInstanceGetsItsShareOfTheStandbys(t *testing.T) {
	a := newApplication(t, 1)
	a.topic("in", 60)
	a.topic("log", 60)
	a.start("x", "x")
	a.start("y", "y")
	a.work(time.Minute)
	before, z := a.runners(), a.start("z", "z")
	a.work(time.Minute)
	for _, m := range a.threads {
		if got := len(taskNames(m.has.Standby)); got < 19 || got > 21 {
			t.Errorf("%s has %d standbys, want 19 to 21", m.id, got)
		}
	}
	for _, task := range taskNames(z.has.Active) {
		if m := before[task]; task[0] == '0' && m.lacks(task) {
			t.Errorf("%s has the standbys %v, want %s, which it ran", m.id, m.has.Standby, task)
		}
	}
}

func TestStandbysAreInAnotherZone(t *testing.T) {
	a := newApplication(t, 1)
	for _, process := range []string{"a1", "a2", "a3", "b1"} {
		a.start(process, process)
		a.work(20 * time.Second)
	}
	for _, m := range a.threads {
		for _, task := range taskNames(m.has.Standby) {
			if runner := a.runners()[task]; runner.process[0] == m.process[0] {
				t.Errorf("task %s runs in %s, and has its standby in %s", task, runner.process, m.process)
			}
		}
	}
}

func TestRestartedInstancesGetTheTasksWhoseStateTheyHave(t *testing.T) {
	a := newApplication(t, 0)
	for p := range int32(6) {
		q := a.start(fmt.Sprint(5-p), fmt.Sprint(p)).heartbeat()
		q.Offsets = []msg.TaskOffset{{Subtopology: "0", Partition: p, Offset: 100}, {Subtopology: "0", Partition: 0, Offset: 1}}
		a.handle(q)
	}
	a.work(time.Minute)
	for p, m := range a.threads {
		if task := fmt.Sprint("0_", p); m.lacks(task) {
			t.Errorf("got %v, want task %s", m.has, task)
		}
	}
}

func TestTopologiesAndThreadsCountAgainstTheMemoryLimit(t *testing.T) {
	const limit = 512 << 10
	for size, change := range map[int]func(q *msg.HeartbeatStreams){
		100_000: func(q *msg.HeartbeatStreams) {
			q.Group, q.Topology.Subtopologies[0].Changelogs[0].Configs = q.MemberID, map[string]string{"x": strings.Repeat("x", 100_000)}
		},
		4000: func(q *msg.HeartbeatStreams) { q.Tags["x"] = strings.Repeat("x", 4000) },
	} {
		a := newApplication(t, 0)
		m := a.start("x", "x")
		a.work(10 * time.Second)
		a.limitMemory(limit)
		a.fill(fmt.Sprint(size, " bytes"), limit/size, kerr.PolicyViolation, func(i int) request {
			q := (&testThread{id: fmt.Sprint(i), process: "p"}).heartbeat()
			change(q)
			return q
		})
		q := m.heartbeat()
		q.Offsets = make([]msg.TaskOffset, 10_000)
		const most = limit + limit/20 // what the coordinator derives is counted, but never rejected
		if got, _ := a.handle(q); got != "yes" || a.core.measure() > most {
			t.Errorf("a running member reports offsets: got %s and %d bytes, want yes within %d", got, a.core.measure(), most)
		}
	}
}

func TestRejectedThreadsLeaveNothingBehind(t *testing.T) {
	for want, change := range map[*kerr.Error]func(q *msg.HeartbeatStreams){
		kerr.StreamsInvalidTopology:   func(q *msg.HeartbeatStreams) { q.Topology.Subtopologies[0].ID = "\xff" },
		kerr.InvalidRequest:           func(q *msg.HeartbeatStreams) { q.Endpoint.Host = "\xff" },
		kerr.TopicAuthorizationFailed: func(q *msg.HeartbeatStreams) { q.Describable = func(topic string) bool { return topic != "log" } },
	} {
		a := newApplication(t, 0)
		q := a.start("x", "x").heartbeat()
		change(q)
		if got, _ := a.handle(q); got != want.Message || len(a.log)+a.core.Count() > 0 {
			t.Errorf("got %s, %d batches and %d groups, want %s and none", got, len(a.log), a.core.Count(), want.Message)
		}
	}
}

func TestChangesOfProtocolSurviveAFailover(t *testing.T) {
	a := newApplication(t, 0)
	a.handle(newCommit("g"))
	want := func(kind string) {
		t.Helper()
		for _, log := range []writtenLog{a.log, fakelog.Compacted(a.log)} {
			a.reload(log)
			if g := a.core.groups["g"]; g.kind.typeName() != kind || g.offsets.count() != 1 {
				t.Fatalf("got a %s group with %d offsets, want a %s group with 1", g.kind.typeName(), g.offsets.count(), kind)
			}
		}
	}
	for range 2 {
		m := a.start("x", "x")
		a.beat(m)
		want(typeStreams)
		a.leave(m)
		a.handle(newJoin("g", "", 1))
		want(typeClassic)
	}
	a.handle(newHeartbeat("m", "in"))
	want(typeConsumer)
}
