package client

import "testing"

func TestMemberKeepsNoCallsWhoseResultsAreStored(t *testing.T) {
	var m member
	var a assignment
	keep := func() *Future {
		call, result := &handlerCall{}, &Future{}
		call.add(result)
		m.keepResults(&a, call, nil)
		return result
	}
	var results []*Future
	for range 1000 {
		results = append(results, keep())
	}
	for _, f := range results {
		f.resolve(Ack{}, nil)
	}
	keep()
	if got := len(a.results.calls); got != 1 {
		t.Errorf("got %d kept calls, want only the one whose result is incomplete", got)
	}
}
