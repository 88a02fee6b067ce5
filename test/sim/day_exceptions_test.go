package sim_test

import (
	"slices"
	"strings"
)

// exception is a kind of finding that does not fail the test. Keep a row as narrow as its reason, or it hides other faults.
type exception struct {
	ways     []string
	symptoms []symptom
	// The finding must be during one of the operations of during, or at any time after one of after has begun. Both may be empty.
	during, after []string
	// detail, if it is set, is a part of the finding's detail, and only a condition on the day.
	detail string
	only   func(dayPlan) bool
	reason string
	// known marks a fault that is yet to be fixed, and names a day that shows it. Any other row has a sentence in the manual.
	known string
}

// crashes are the operations in which a node fails.
var crashes = []string{opKill, opFreeze, opCutOff, opOffline}

var exceptions = []*exception{
	{ways: []string{"NATS tail"}, symptoms: []symptom{skips, skipsFirst, skipsAdded, repeatsHandled, reorders}, during: crashes,
		reason: "a tail has no position, so it may miss or repeat records when a node fails"},
	{ways: []string{"NATS tail"}, symptoms: []symptom{skipsWhileAway},
		reason: "a tail has no position, so it misses records while its client reconnects"},
}

// exceptionFor returns the first row that covers a finding, or nil.
func exceptionFor(f finding, plan dayPlan) *exception {
	for _, e := range exceptions {
		inTime := len(e.during)+len(e.after) == 0 || haveCommon(e.during, f.during) || haveCommon(e.after, f.after)
		if inTime && slices.Contains(e.ways, f.way) && slices.Contains(e.symptoms, f.symptom) && strings.Contains(f.detail, e.detail) &&
			(e.only == nil || e.only(plan)) {
			return e
		}
	}
	return nil
}

func haveCommon(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}
