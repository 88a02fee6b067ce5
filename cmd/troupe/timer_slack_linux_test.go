package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
)

// The timer slack of Linux, and that of a node, in nanoseconds.
const usualSlack, raisedSlack = 50_000, 400_000

func TestNodeRunsWithRaisedTimerSlack(t *testing.T) {
	checkTimerSlack(t, spawn(t, t.TempDir()), raisedSlack)
}

func TestNodeStartsAgainOnlyOnce(t *testing.T) {
	t.Setenv("_TROUPE_STARTED_AGAIN", "1")
	checkTimerSlack(t, spawn(t, t.TempDir()), usualSlack)
}

func checkTimerSlack(t *testing.T, node *child, want int) {
	t.Helper()
	if own, err := os.ReadFile("/proc/self/timerslack_ns"); err != nil || strings.TrimSpace(string(own)) != fmt.Sprint(usualSlack) {
		t.Skipf("this test needs Linux's default timer slack, and has %q: %v", own, err)
	}
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", node.Pid()))
	if err != nil {
		t.Fatal(err)
	}
	for _, thread := range threads {
		slack, err := os.ReadFile(fmt.Sprintf("/proc/%s/timerslack_ns", thread.Name()))
		if errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
			continue // the thread has ended
		}
		if errors.Is(err, os.ErrPermission) {
			t.Skipf("this machine hides the timer slack of other processes: %v", err)
		}
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.TrimSpace(string(slack)); got != fmt.Sprint(want) {
			t.Errorf("a thread of the node has a timer slack of %s ns, want %d", got, want)
		}
	}
}
