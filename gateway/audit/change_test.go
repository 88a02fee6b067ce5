package audit

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestChangeThatFailsAfterSomeStepsCountsAsMade(t *testing.T) {
	for someMade, want := range map[bool]string{false: "failed []", true: "ok [incomplete (POLICY_VIOLATION)]"} {
		c := Change{Err: kerr.PolicyViolation}.AfterSteps(someMade)
		if got := fmt.Sprint(outcomeOf(c.Err), c.details); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
