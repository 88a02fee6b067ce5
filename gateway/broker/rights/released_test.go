package rights

import (
	"slices"
	"testing"
)

// The text is that of release 9957b8f6, which stores it in a group's configs. Never change it: see docs/CONTRIBUTING.md.
func TestReleasedDeadLetterPrincipalWithGroupsIsRead(t *testing.T) {
	c := DeadLetterClient("User:ann from 10.0.0.1 in a%20b,c")
	got := append([]string{c.Principal.String(), c.Address.String()}, c.Groups.Names()...)
	if want := []string{"User:ann", "10.0.0.1", "a b", "c"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
