package groups

import (
	"encoding/json"
	"testing"
)

// The bytes are those of release 9957b8f6. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedTakeoverKeepsItsBytes(t *testing.T) {
	const released = `{"group":"g","member":"m","node":2,"version":3}`
	want := takeover{Group: "g", Member: "m", Node: 2, Version: 3}
	if got, err := json.Marshal(want); err != nil || string(got) != released {
		t.Errorf("keep the fields, and give new ones omitempty\n got %s, %v\nwant %s", got, err, released)
	}
	var got takeover
	if err := json.Unmarshal([]byte(released), &got); err != nil || got != want {
		t.Errorf("decoded: got %+v, %v, want %+v", got, err, want)
	}
}
