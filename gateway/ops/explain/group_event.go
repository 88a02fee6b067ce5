package explain

import (
	"fmt"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// Event describes an event of a group in a sentence.
func Event(e msg.GroupEvent) string {
	why := ""
	if e.Why != "" {
		why = ": " + e.Why
	}
	took := e.Took.Round(time.Millisecond)
	switch e.What {
	case "joined", "left":
		return fmt.Sprintf("%s %s%s", e.Member, e.What, why)
	case "rejoined":
		return fmt.Sprintf("%s joined again%s", e.Member, why)
	case "replaced":
		return fmt.Sprintf("%s replaced a static member%s", e.Member, why)
	case "expired":
		return fmt.Sprintf("%s timed out after %s of silence", e.Member, took)
	case "late":
		return fmt.Sprintf("%s was removed after %s%s", e.Member, took, why)
	case "rebalance":
		return fmt.Sprintf("a rebalance began%s", why)
	case "generation":
		return fmt.Sprintf("generation %d began after %s of waiting for members%s", e.Generation, took, why)
	case "stable":
		return fmt.Sprintf("generation %d was stable after %s of waiting for the leader%s", e.Generation, took, why)
	case "target":
		return fmt.Sprintf("epoch %d was assigned%s", e.Generation, why)
	case "no target":
		return "nothing can be assigned" + why
	case "shutdown":
		return fmt.Sprintf("%s requested a shutdown of the application%s", e.Member, why)
	case "empty":
		return "the group became empty"
	}
	return e.What + why
}
