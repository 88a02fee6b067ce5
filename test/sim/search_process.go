package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/test/brokersim"
)

// ErrWriteFailed is the error of Process for a write that Search lets fail.
var ErrWriteFailed = errors.New("the write has failed (simulated)")

// Process stands for the write that makes records processed, such as an insert into a database. Call it in a handler, or in the fake
// through which the application writes, with the records' ids (App.Record). They count as processed if it returns nil, all at once.
//
// It takes a fraction of a second of virtual time, and sometimes a few seconds, so the caller must not hold a sync.Mutex. Search injects
// faults right before and after the write. It returns an error if the instance is killed or ctx ends first. ctx must be derived from the
// context of an instance that Search has started, or from that of one of its handlers.
func Process(ctx context.Context, ids ...string) error {
	return ProcessIf(ctx, func() bool { return true }, ids...)
}

// ProcessIf is Process for a database transaction. At the moment of the write it calls write, which changes the test's state and reports
// whether it did. If it returns false, as for a duplicate, the records are not counted and ProcessIf returns nil. Calls of write do not
// overlap, also between instances, and must not wait.
func ProcessIf(ctx context.Context, write func() bool, ids ...string) error {
	i, _ := ctx.Value(instanceKey{}).(*Instance)
	if i == nil || i.trial == nil {
		return noteStrayCall(errors.New("sim.Process: the context belongs to no instance of sim.Search: pass the one that Run or its " +
			"handler was given"))
	}
	x := i.trial
	err := x.records.checkIDs(ids)
	if x.app.Output != "" {
		err = errors.New("records count as processed when they appear in App.Output: remove that field, or this call")
	}
	if err != nil {
		i.scenario.fail("instance %s called sim.Process: %v", i.name, err)
		return err
	}
	i.noteRecords(ids, i.name+" begins to process it")
	if err := x.awaitWrite(ctx, i, ids); err != nil {
		i.noteRecords(ids, fmt.Sprintf("not processed by %s: %v", i.name, err))
		return err
	}
	if x.write(i, write, ids) && len(ids) > 0 {
		x.sawWrite(i.name, ids)
	}
	return nil
}

// searching is the trial that runs in virtual time, if there is one. A process runs one simulation at a time.
var searching atomic.Pointer[trial]

// noteStrayCall tells the test of an error that otherwise only the application sees, and returns it.
func noteStrayCall(err error) error {
	if x := searching.Load(); x != nil && x.strayCall.Load() == nil {
		text := fmt.Sprintf("%v. The first such call was at %s", err, findCaller())
		if x.app.RunRaw != nil {
			text += "\nfranz-go passes its client's context to callbacks, which is not that of RunRaw"
		}
		x.strayCall.Store(&text)
	}
	return err
}

// findCaller returns the file and line from which the application has called Process, ProcessIf or Work.
func findCaller() string {
	for skip := 3; ; skip++ { // this function, noteStrayCall, and its caller
		pc, file, line, ok := runtime.Caller(skip)
		if !ok || !strings.HasSuffix(runtime.FuncForPC(pc).Name(), "/test/sim.Process") {
			return fmt.Sprint(file, ":", line)
		}
	}
}

func (x *trial) sawWrite(instance string, ids []string) {
	if t := x.reach(afterProcessing, instance, len(ids)); t != nil {
		t.spring(fmt.Sprintf("%s record %q", afterProcessing, ids[0]))
	}
}

// A write takes from shortestWrite to longestWrite, so that concurrent ones overtake each other. slowWrite is longer than the usual
// interval of automatic commits, 5 s, and in sum still shorter than the shortest session timeout, 6 s.
const (
	shortestWrite = 20 * time.Millisecond
	longestWrite  = 200 * time.Millisecond
	slowWrite     = 5500 * time.Millisecond
)

// drawWriteTime does not depend on the order in which goroutines call it.
func (x *trial) drawWriteTime(instance, id string) time.Duration {
	return drawDuration(brokersim.Stream(x.seed, uint64(crc32.ChecksumIEEE([]byte(instance+id)))), shortestWrite, longestWrite)
}

// awaitWrite lets the time before a write pass.
func (x *trial) awaitWrite(ctx context.Context, i *Instance, ids []string) error {
	if len(ids) == 0 || ctx.Err() != nil {
		return Work(ctx, 0)
	}
	takes := x.drawWriteTime(i.name, ids[0])
	if !x.passStore(ctx, i.alive.Done()) {
		return cmp.Or(Work(ctx, takes), ErrWriteFailed)
	}
	if t := x.reach(beforeProcessing, i.name, len(ids)); t != nil {
		when := fmt.Sprintf("%s record %q", beforeProcessing, ids[0])
		if t.fault.action == failWrite {
			t.spring(when)
			return cmp.Or(Work(ctx, takes), ErrWriteFailed)
		}
		if t.fault.slow {
			when += ", whose write is slow"
			if t.fault.action == killInstance {
				_ = Work(ctx, slowWrite) // commits may pass the record meanwhile; the next call returns the same error
			} else {
				takes = slowWrite // the partition may move meanwhile
			}
		}
		t.spring(when)
	}
	if err := Work(ctx, takes); err != nil {
		return err
	}
	if takes < slowWrite && x.records.isFirstAfterRevocation(i.name, ids[0]) {
		i.noteRecords(ids, "the write of "+i.name+" is slow") // so that the next owner overtakes it
		if err := Work(ctx, slowWrite-takes); err != nil {
			return err
		}
	}
	return ctx.Err() // it may have ended during a pause
}

// write calls the function of ProcessIf, and counts the records if that accepts them.
func (x *trial) write(i *Instance, write func() bool, ids []string) bool {
	x.writing.Lock()
	defer x.writing.Unlock()
	x.writes.Add(1)
	if !write() {
		i.noteRecords(ids, "skipped by "+i.name+": the function of ProcessIf returned false")
		return false
	}
	x.countProcessed(i.name, ids...)
	return true
}

func (x *trial) countProcessed(instance string, ids ...string) {
	x.noteRecords(instance, ids, "processed by "+instance)
	owned := x.timeline.ownedBy(instance)
	for _, id := range ids {
		x.records.count(id, processing{instance: instance}, owned)
	}
}

func (i *Instance) noteRecords(ids []string, text string) {
	if i.alive.Err() == nil {
		i.trial.noteRecords(i.name, ids, text)
	}
}

func (x *trial) noteRecords(instance string, ids []string, text string) {
	for _, id := range ids {
		x.timeline.addEvent(timelineEvent{text: text, instance: instance, id: id})
	}
}
