package client

import "time"

// watch times the grace period and the running handlers, by the machine's clock as the deadlines of contexts are.
func (h *handlerCalls) watch() {
	check := time.NewTicker(handlerCheckInterval)
	defer check.Stop()
	var overdue, grace, afterGrace <-chan time.Time
	if h.limits.timeout > 0 {
		overdue = time.After(h.abandonOverdue())
	}
	text, after := "a handler has not returned; its message is not committed until then", longWait
	for stopping := h.stopping.Done(); ; {
		select {
		case <-check.C:
			if c, running := h.ageCalls(after); running > 0 {
				h.warn(text, "topic", c.partition.Topic, "partition", c.partition.Partition, "offset", c.offset, "for", c.age,
					"running", running)
			}
		case <-overdue:
			overdue = time.After(h.abandonOverdue())
		case <-stopping:
			stopping, text, after = nil, "the shutdown waits for a handler", 0
			check.Reset(handlerCheckInterval)
			h.forgetReports()
			if h.limits.grace > 0 {
				grace = time.After(h.limits.grace)
			}
		case <-grace:
			h.endGrace(errShutdown)
			afterGrace = time.Tick(handlerPatience) // repeatedly, as a slow hook can delay the beginning of a call
		case <-afterGrace:
			h.forEachRunning(func(c *handlerCaller) { c.abandon(errStuckInShutdown) })
		case <-h.closed:
			return
		}
	}
}

// forEachRunning calls visit, with mu held, for the callers that are in a handler.
func (h *handlerCalls) forEachRunning(visit func(*handlerCaller)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for c := range h.callers {
		if c.running {
			visit(c)
		}
	}
}

// abandonOverdue abandons the calls that have ignored their timeout, and returns the time until the next one can have. All calls have the
// same timeout, so one that begins meanwhile need not reset the timer.
func (h *handlerCalls) abandonOverdue() time.Duration {
	now := time.Now()
	next := now.Add(h.limits.timeout)
	h.forEachRunning(func(c *handlerCaller) {
		switch {
		case now.Sub(c.deadline) >= handlerPatience:
			c.abandon(errHandlerStuck)
		case c.deadline.Before(next):
			next = c.deadline
		}
	})
	return time.Until(next.Add(handlerPatience))
}

// ageCalls returns the oldest call that is due for a warning, with the number of running calls, or 0 if none is due.
func (h *handlerCalls) ageCalls(after time.Duration) (oldest runningCall, running int) {
	due := false
	h.forEachRunning(func(c *handlerCaller) {
		running++
		c.age += handlerCheckInterval
		if c.age >= max(after, 2*c.reported) {
			c.reported = c.age
			if c.age >= oldest.age {
				oldest, due = c.runningCall, true
			}
		}
	})
	if !due {
		return runningCall{}, 0
	}
	return oldest, running
}

// forgetReports has the next check, a whole interval from now, report any call that is running.
func (h *handlerCalls) forgetReports() {
	h.forEachRunning(func(c *handlerCaller) { c.age, c.reported = max(c.age, 0), 0 })
}
