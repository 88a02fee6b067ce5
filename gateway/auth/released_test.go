package auth

import "testing"

// The bytes are those of release 9957b8f6. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedGroupsKeepTheirBytes(t *testing.T) {
	const list, released = "a%20b%2C%25,c", "7:a%20b%2C%25,c"
	want := NewGroups("c", "a b,%").endingAt(7)
	if want.Encode() != released || want.List() != list {
		t.Errorf("got %q and the list %q, want %q and %q", want.Encode(), want.List(), released, list)
	}
	if got := DecodeGroups(released); got != want {
		t.Errorf("decoded: got %+v, want %+v", got, want)
	}
}
