package controller

import (
	"encoding/json"
	"reflect"
	"testing"
)

// The bytes are those of release 28375a93. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedAnswersHeaderKeepsItsBytes(t *testing.T) {
	const released = `[{"attempt":"a","answer":{"first":1}},{"attempt":"b"}]`
	want := []keptAnswer{{Attempt: "a", Answer: json.RawMessage(`{"first":1}`)}, {Attempt: "b"}}
	if got := encodeAnswers(want).Value; string(got) != released {
		t.Errorf("keep the fields, and give new ones omitempty\n got %s\nwant %s", got, released)
	}
	var got []keptAnswer
	if err := json.Unmarshal([]byte(released), &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded: got %+v, %v, want %+v", got, err, want)
	}
}
