package sim

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// A bubble hangs if its virtual time stands still for blockedSeconds of real time, or for busySeconds while a goroutine can run, as that
// may only lack a processor. Seconds are counted as ticks, so that a process which was stopped, as by a debugger, loses only one.
const (
	blockedSeconds = 10
	busySeconds    = 60
)

// await waits for the bubble to end. If it hangs, await abandons it and returns the explanation.
func (b *bubble) await() (hang string) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for seen, stalled := int64(0), 0; ; {
		select {
		case <-b.done:
			return ""
		case <-tick.C:
		}
		s := b.scenario.Load()
		if s == nil {
			continue
		}
		c := s.cluster
		if at := c.IdleAt(); at != seen {
			seen, stalled = at, 0
		} else if stalled++; stalled%blockedSeconds == 0 {
			if hang := describeHang(b.goroutines(), stalled); hang != "" && c.IdleAt() == seen {
				c.Abandon()
				return hang
			}
		}
	}
}

// describeHang names the goroutines that have kept a bubble from being idle for some seconds, and the likely mistake. It returns "" if
// it is too early to call that a hang.
func describeHang(stacks []string, seconds int) string {
	awake := slices.DeleteFunc(stacks, func(stack string) bool { return strings.Contains(header(stack), "(durable)") })
	count := func(states ...string) (n int) {
		for _, stack := range awake {
			if slices.ContainsFunc(states, func(state string) bool { return strings.Contains(header(stack), "["+state) }) {
				n++
			}
		}
		return n
	}
	busy := len(awake) == 0 || count("IO wait", "sync.", "chan ", "select") < len(awake)
	cause := "waits for a channel or a WaitGroup from outside of the scenario: create it in the scenario"
	switch {
	case busy && seconds < busySeconds:
		return ""
	case count("IO wait", "syscall") > 0:
		cause = "waits for a real socket, file or process: connect with the instance's client or Endpoint.Dial, and replace other " +
			"services with fakes in memory, or use a database only in the function of sim.ProcessIf" + realProcessHint
	case busy:
		cause = "never waits: a loop must sleep between two attempts, and return when its context has ended"
	case count("sync.Mutex", "sync.RWMutex") > 0:
		cause = "waits for a mutex whose holder sleeps or waits for the cluster: unlock before waiting, or use a channel as the lock" +
			describeLocks(awake) + realProcessHint
	}
	return fmt.Sprintf("virtual time has stood still for %d s. It passes only while all goroutines wait for a timer, a channel or the "+
		"cluster, and one %s\n\n%s", seconds, cause, formatStacks(awake))
}

const realProcessHint = "\nto test the application unchanged, run it as a real process: troupe sim app --topic TOPIC -- COMMAND"

// lockCaller finds the file and line that follow the frames of package sync in a stack trace.
var lockCaller = lazyregexp.New(`(?m)(?:^sync\..*\n.*\n)+.*\n\t(.*:\d+)`)

// describeLocks names the lines at which goroutines wait for a mutex.
func describeLocks(stacks []string) string {
	var lines []string
	for _, stack := range stacks {
		if found := lockCaller.FindStringSubmatch(stack); found != nil && strings.Contains(header(stack), "Mutex") {
			lines = append(lines, "\nthe lock is taken at "+found[1])
		}
	}
	slices.Sort(lines)
	return strings.Join(slices.Compact(lines), "")
}

// bubbleName finds the bubble in the first line of a stack trace, such as "goroutine 7 [sleep (durable), synctest bubble 3]:".
var bubbleName = lazyregexp.New(`synctest bubble \d+`)

func header(stack string) string {
	line, _, _ := strings.Cut(stack, "\n")
	return line
}

// goroutines returns the stack traces of the bubble's goroutines.
func (b *bubble) goroutines() []string {
	for size := 1 << 20; ; size *= 2 {
		dump := make([]byte, size)
		if n := runtime.Stack(dump, true); n < size {
			return slices.DeleteFunc(strings.Split(string(dump[:n]), "\n\n"), func(stack string) bool {
				return bubbleName.FindString(header(stack)) != b.id.Load()
			})
		}
	}
}

// withFrame returns the stack traces that contain a text.
func withFrame(stacks []string, text string) []string {
	return slices.DeleteFunc(slices.Clone(stacks), func(stack string) bool { return !strings.Contains(stack, text) })
}

// shownStacks is how many stack traces a failure shows.
const shownStacks = 8

// formatStacks joins stack traces. Those that pass through a test file come first, as they are the user's own.
func formatStacks(stacks []string) string {
	shown := withFrame(stacks, "_test.go:")
	for _, stack := range stacks {
		if !slices.Contains(shown, stack) {
			shown = append(shown, stack)
		}
	}
	if more := len(shown) - shownStacks; more > 0 {
		shown = append(shown[:shownStacks], fmt.Sprintf("and %d more goroutines", more))
	}
	return strings.Join(shown, "\n\n")
}
