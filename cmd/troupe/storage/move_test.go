package storage

import "testing"

func TestTargetOfAMoveGetsNoPartOfTheSourcesKey(t *testing.T) {
	env := map[string]string{"AWS_ACCESS_KEY_ID": "old", "AWS_SESSION_TOKEN": "old", "AWS_REGION": "both", "TO_AWS_ACCESS_KEY_ID": "new"}
	lookup := targetVariables(func(name string) (string, bool) { return env[name], true })
	for name, want := range map[string]string{"AWS_ACCESS_KEY_ID": "new", "AWS_SESSION_TOKEN": "", "AWS_REGION": "both"} {
		if got, _ := lookup(name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
