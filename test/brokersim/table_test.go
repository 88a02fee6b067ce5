package brokersim_test

import (
	"testing"

	"github.com/troupe/troupe/test/brokersim"
)

func TestCompactedTopicKeepsLastRecordOfEachKey(t *testing.T) {
	p, err := brokersim.ParsePlan(`
seed 7
nodes 3
for 20s
knobs files=true
work table
at 5s kill 1 for 1s
at 9s power 2 for 1s
at 13s isolate 3 for 2s`)
	if err != nil {
		t.Fatal(err)
	}
	o, err := brokersim.Play(p)
	if err != nil {
		t.Fatal(err)
	}
	if o.Broken != nil {
		t.Fatalf("%v\n%s", o.Broken, o.Trace.Last(60))
	}
	if o.Marks["records were removed from a compacted topic"] == 0 {
		t.Error("nothing was removed from the topic")
	}
}
