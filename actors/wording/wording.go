package wording

import (
	"fmt"
	"strings"
)

// Counted returns a number with what it counts, such as 1 member or 2 members.
func Counted[N ~int | ~int32 | ~int64](n N, what string) string {
	if n != 1 {
		what += "s"
	}
	return fmt.Sprintf("%d %s", n, what)
}

// SomeOf lists the first few names, and counts the others.
func SomeOf(names []string, few int) string {
	if len(names) <= few {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:few], ", "), len(names)-few)
}
