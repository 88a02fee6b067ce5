package streams

import (
	"maps"
	"slices"

	"github.com/troupe/troupe/gateway/client"
)

// The names of events. Those of records count once their transaction is committed.
const (
	// EventProcessed counts the records of each input topic.
	EventProcessed = "processed"
	// EventLate, EventNull and EventFailed count the records that each step has left out, or that were late for one of their windows.
	EventLate   = "late"
	EventNull   = "null"
	EventFailed = "failed"
	// EventUnmatched counts the records for which an inner join has no result, as they have found no partner.
	EventUnmatched = "unmatched"
	// EventMisplaced counts records whose producer has chosen the partition otherwise than by murmur2 of the key.
	EventMisplaced = "misplaced"
	// EventLost counts the offsets of each input topic that retention has deleted before they were processed.
	EventLost = "lost"
	// EventRestored counts the records that were read into the state of each step.
	EventRestored = "restored"
	// EventCommitted counts commits, and EventRejoined the failures after which the instance went back to the last one.
	EventCommitted = "committed"
	EventRejoined  = "rejoined"
	// EventHung counts how often a step has exceeded ProcessingTimeout.
	EventHung = "hung"
)

// Event is what is counted. Step is the name of a step or a topic, or "".
type Event struct{ Name, Step string }

// Status describes an instance as it was a moment ago.
type Status struct {
	// Ready is set while Run runs, once it has checked the topology against the application's state. It suits a readiness probe.
	Ready bool
	// WaitsFor describes what keeps the instance from starting tasks, such as instances of another topology, or is empty.
	WaitsFor string
	Tasks    []TaskStatus
	Counts   map[Event]int64
}

// TaskStatus describes a task, which processes one partition of each of its topics.
type TaskStatus struct {
	Topics    []string
	Partition int32
	// Running is false while the task waits for transactions of its previous owner, for its state, or for global tables, and
	// after ProcessingTimeout.
	Running bool
	// ToRestore is the number of offsets that its changelogs are ahead, and Lag that of its inputs, as far as they are known.
	ToRestore, Lag int64
	// LagUnknown is set until all its inputs have responded, and while a step holds up the instance.
	LagUnknown bool
	// WaitsFor describes what keeps the task from processing its records, such as a slow step or a watermark, or is empty.
	WaitsFor string
}

// Status returns the tasks of the instance, and what it has counted since New.
func (a *App) Status() Status {
	a.mu.RLock()
	defer a.mu.RUnlock()
	status := a.status
	status.Tasks, status.Counts = slices.Clone(status.Tasks), maps.Clone(status.Counts)
	return status
}

// report takes over counts, and clears them.
func (a *App) report(hooks client.Hooks, counts map[Event]int64) {
	a.mu.Lock()
	for event, n := range counts {
		a.status.Counts[event] += n
		if event.Name == EventMisplaced {
			a.misplaced[event.Step] = true
		}
	}
	a.mu.Unlock()
	for event, n := range counts {
		if hooks.Streams != nil && n > 0 {
			hooks.Streams(client.StreamsInfo{Application: a.topology.name, Event: event.Name, Step: event.Step, Count: n})
		}
	}
	clear(counts)
}

func (a *App) noteMisplaced(step string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.misplaced[step] = true
}

func (a *App) setReady(ready bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.status.Ready = ready
}

func (a *App) setWaitsFor(what string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.status.WaitsFor = what
}

func (a *App) setTasks(tasks []TaskStatus) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.status.Tasks = tasks
}

func (t *ownedTask) status(others rivals) TaskStatus {
	status := TaskStatus{Topics: t.part.topics(), Partition: t.partition, Running: t.phase == running}
	for _, c := range t.copies {
		status.ToRestore += c.remaining()
	}
	for _, in := range t.inputs {
		status.Lag, status.LagUnknown = status.Lag+max(in.end-in.position(), 0), status.LagUnknown || in.end < 0
	}
	switch {
	case t.phase == waiting && others.names != nil:
		status.WaitsFor = others.String()
	case t.phase == waiting:
		status.WaitsFor = "a transaction of its previous owner"
	case t.phase == restoring:
		status.WaitsFor = "its state and global tables"
	case slices.ContainsFunc(t.inputs, func(in *input) bool { return in.gapEnd > 0 }):
		status.WaitsFor = "the instance's other tasks to run, so that it can report deleted input"
	case t.blocker.in != nil:
		status.WaitsFor = t.blocker.String()
	}
	return status
}
