package group

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// stickyAssignor is the name of the only assignor of streams groups.
const stickyAssignor = "sticky"

// standbyChoices is how many processes, and then members of one, are compared for a new standby. That keeps large groups cheap.
const standbyChoices = 32

// task is a task while it is being assigned.
type task struct {
	key       msg.TopicID
	partition int32
	// ran is the member that had it as an active task, or nil. warm are all that have its state, the best first.
	ran  *worker
	warm []*worker
	// holders are those that have got it, the one with the active task first.
	holders []*worker
}

// worker is a member with the tasks that it has got.
type worker struct {
	*consumerMember
	process *process
	// rank is its position in its process, from 0 to 1.
	rank  float64
	load  int
	tasks assignment
}

// process is an instance of the application.
type process struct {
	workers []*worker
	load    int
}

// taskAssignor is the state of assignTasks.
type taskAssignor struct {
	config    streamsConfig
	workers   []*worker
	processes []*process
	// assigned counts the active tasks, and choices the standbys that went to a chosen process.
	assigned, choices int
}

// assignTasks returns the next target of a streams group. Members differ by at most one in their active tasks, and in the stateful
// ones among those. Within that, a task stays where it is, or goes to a member with its state. Each standby is in another process.
func assignTasks(k *streams) map[string]assignment {
	a := newTaskAssignor(k)
	stateful, stateless := a.listTasks(k)
	a.assignActive(stateful)
	a.assignActive(stateless)
	a.assignStandbys(stateful)
	target := map[string]assignment{}
	for _, w := range a.workers {
		for _, partitions := range w.tasks {
			slices.Sort(partitions)
		}
		target[w.id] = w.tasks
	}
	return target
}

func newTaskAssignor(k *streams) *taskAssignor {
	a, byID := &taskAssignor{config: k.config}, map[string]*process{}
	for _, id := range slices.Sorted(maps.Keys(k.members.byID)) {
		m := k.members.get(id)
		p := byID[m.thread.Process]
		if p == nil {
			p = &process{}
			byID[m.thread.Process], a.processes = p, append(a.processes, p)
		}
		w := &worker{consumerMember: m, process: p, tasks: assignment{}}
		p.workers, a.workers = append(p.workers, w), append(a.workers, w)
	}
	for _, p := range a.processes {
		for i, w := range p.workers {
			w.rank = float64(i) / float64(len(p.workers))
		}
	}
	return a
}

// listTasks returns all tasks, by subtopology, with the members that have their state.
func (a *taskAssignor) listTasks(k *streams) (stateful, stateless []*task) {
	all := make([][]*task, len(k.layout.tasks))
	for i, n := range k.layout.tasks {
		for p := range n {
			all[i] = append(all[i], &task{key: activeKey(i), partition: p})
		}
		if len(k.topology.Subtopologies[i].Changelogs) > 0 {
			stateful = append(stateful, all[i]...)
		} else {
			stateless = append(stateless, all[i]...)
		}
	}
	type state struct {
		task   *task
		worker *worker
		offset int64
	}
	var states []state
	add := func(w *worker, i int, p int32, offset int64, ran bool) {
		if i < len(all) && p >= 0 && int(p) < len(all[i]) {
			states = append(states, state{all[i][p], w, offset})
			if ran {
				all[i][p].ran = w
			}
		}
	}
	for _, w := range a.workers {
		for key, partitions := range k.target[w.id] {
			for _, p := range partitions {
				add(w, subtopologyOf(key), p, math.MaxInt64, isActive(key))
			}
		}
		for _, o := range w.thread.Offsets { // also of what an earlier run has left on its disk
			if i, known := k.topology.byID[o.Subtopology]; known {
				add(w, i, o.Partition, min(o.Offset, math.MaxInt64-1), false)
			}
		}
	}
	slices.SortFunc(states, func(x, y state) int {
		return cmp.Or(cmp.Compare(y.offset, x.offset), cmp.Compare(x.worker.id, y.worker.id))
	})
	for _, s := range states {
		s.task.warm = append(s.task.warm, s.worker)
	}
	return stateful, stateless
}

// giveTo gives a task to its first holder as an active one, and to the others as a standby.
func (t *task) giveTo(w *worker) {
	key := t.key
	if len(t.holders) > 0 {
		key = w.thread.asStandby(key)
	}
	t.holders, w.tasks[key] = append(t.holders, w), append(w.tasks[key], t.partition)
	w.load++
	w.process.load++
}

// assignActive adds tasks so that the loads of members still differ by at most one.
func (a *taskAssignor) assignActive(tasks []*task) {
	a.assigned += len(tasks)
	quota, spare := a.assigned/len(a.workers), a.assigned%len(a.workers) // spare members may have one more
	for _, w := range a.workers {
		spare -= max(w.load-quota, 0)
	}
	offer := func(t *task, w *worker) bool {
		if w == nil || len(t.holders) > 0 || w.load > quota || w.load == quota && spare == 0 {
			return false
		}
		if w.load == quota {
			spare--
		}
		t.giveTo(w)
		return true
	}
	// In this order, a member with too many tasks gives up some of each subtopology.
	for _, t := range slices.SortedStableFunc(slices.Values(tasks), func(x, y *task) int { return cmp.Compare(x.partition, y.partition) }) {
		offer(t, t.ran)
	}
	for _, t := range tasks {
		for _, w := range t.warm {
			offer(t, w)
		}
	}
	queue := slices.SortedStableFunc(slices.Values(a.workers), func(x, y *worker) int {
		return cmp.Or(cmp.Compare(x.load, y.load), cmp.Compare(x.rank, y.rank))
	})
	for _, t := range tasks {
		for ; len(t.holders) == 0; queue = queue[1:] {
			if offer(t, queue[0]) {
				queue = append(queue, queue[0])
			}
		}
	}
}

// assignStandbys leaves standbys where the state is, up to an even load, and then places the others.
func (a *taskAssignor) assignStandbys(tasks []*task) {
	standbys := min(a.config.standbys, len(a.processes)-1)
	quota := (a.assigned + standbys*len(tasks) + len(a.workers) - 1) / len(a.workers)
	keep := func(t *task, warm ...*worker) {
		for len(t.holders) <= standbys {
			fewest := a.sharedTags(t, a.chooseProcess(t))
			i := slices.IndexFunc(warm, func(w *worker) bool {
				return w.load < quota && !t.isIn(w.process) && a.sharedTags(t, w.process) <= fewest
			})
			if i < 0 {
				break
			}
			t.giveTo(warm[i])
		}
	}
	// Tasks that move come first: a new instance can't hold their standbys, so the others must still have room for them.
	for _, t := range tasks {
		if t.ran != nil && t.ran != t.holders[0] {
			keep(t, t.ran)
		}
	}
	for _, t := range tasks {
		keep(t, t.warm...)
	}
	for _, t := range tasks {
		for len(t.holders) <= standbys {
			candidates := window(a.chooseProcess(t).workers, a.choices, standbyChoices)
			t.giveTo(slices.MinFunc(candidates, func(x, y *worker) int { return cmp.Compare(x.load, y.load) }))
			a.choices++
		}
	}
}

func (t *task) isIn(p *process) bool {
	return slices.ContainsFunc(t.holders, func(w *worker) bool { return w.process == p })
}

// chooseProcess returns the process for a task's next standby: one with other tags than its holders, and with the least load.
func (a *taskAssignor) chooseProcess(t *task) *process {
	candidates := slices.DeleteFunc(window(a.processes, a.choices, standbyChoices+len(t.holders)), t.isIn)
	return slices.MinFunc(candidates, func(x, y *process) int {
		return cmp.Or(cmp.Compare(a.sharedTags(t, x), a.sharedTags(t, y)), cmp.Compare(x.load*len(y.workers), y.load*len(x.workers)))
	})
}

// sharedTags counts how often a process has the same value for a configured tag as a holder of a task.
func (a *taskAssignor) sharedTags(t *task, p *process) (n int) {
	for _, tag := range a.config.tags {
		for _, w := range t.holders {
			if w.thread.Tags[tag] == p.workers[0].thread.Tags[tag] {
				n++
			}
		}
	}
	return n
}

// window returns a copy of at most n elements of a ring, from a position on.
func window[T any](ring []T, from, n int) []T {
	part := make([]T, min(n, len(ring)))
	for i := range part {
		part[i] = ring[(from+i)%len(ring)]
	}
	return part
}
