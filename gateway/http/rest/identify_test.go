package rest

import "testing"

func TestOnlyKeysThatCouldCollideGetAnotherID(t *testing.T) {
	for _, c := range []struct {
		key   string
		index int
		want  string
	}{
		{"a", 0, "a"}, {"a", 1, "a/1"}, {"a/1", 0, "a/1 0"}, {"a/1", 1, "a/1/1"}, {"a/b/49999", 0, "a/b/49999 0"},
		{"a/50000", 0, "a/50000"}, {"a/0", 0, "a/0"}, {"a/01", 0, "a/01"}, {"a/+1", 0, "a/+1"}, {"a/", 0, "a/"},
		{"/1", 0, "/1"}, {"1", 0, "1"},
	} {
		if got := recordID(c.key, c.index); got != c.want {
			t.Errorf("record %d with the key %s: got the id %q, want %q", c.index, c.key, got, c.want)
		}
	}
}
