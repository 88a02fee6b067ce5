package deletion

import (
	"strings"
	"testing"
)

// The same number would be advised after each deletion, and the second time its ids are in use.
func TestRemedyHasNoNumberToSetIfTheConfigIsUnknown(t *testing.T) {
	for want, ids := range map[string]schemaIDs{
		"--set schema.registry.min.id=100007":                  {first: 100_007, last: 7},
		"to 100000 above both its present value and 100000000": {last: assumedLastID},
	} {
		if got := ids.remedy(); !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	}
}
