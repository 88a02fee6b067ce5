package audit

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// Types of resources. Those that ACLs have, too, are spelled as in the lines of denials.
const (
	Cluster     = "CLUSTER"
	Group       = "GROUP"
	Link        = "LINK"
	Node        = "NODE"
	Quota       = "QUOTA"
	Subject     = "SUBJECT"
	Token       = "DELEGATION_TOKEN"
	Topic       = "TOPIC"
	Transaction = "TRANSACTIONAL_ID"
	User        = "USER"
)

// These bound a line. No resource has as many configs as a line has details, so a client can't hide one behind others.
const (
	maxNameBytes   = 1000
	maxDetails     = 500
	maxDetailBytes = 300
)

// Change is what a client has done to one resource.
type Change struct {
	// Action is a verb and its object, such as delete-topic. Operators' scripts depend on it.
	Action string
	// Resource is one of the types above. Name is "" for the cluster.
	Resource, Name string
	// Err is why the change has failed, or why its outcome is unknown.
	Err error

	details []string
	// omitted counts the details beyond maxDetails, and parts the calls of Part.
	omitted, parts int
}

// With adds a detail, usually as key=value. It must not have a secret.
func (c Change) With(format string, args ...any) Change {
	if len(c.details) == maxDetails {
		c.omitted++
		return c
	}
	c.details = append(c.details, truncate(fmt.Sprintf(format, args...), maxDetailBytes))
	return c
}

// Part adds a detail that has an outcome of its own, such as a partition. The change has the best outcome of its parts.
func (c Change) Part(err error, format string, args ...any) Change {
	if c.parts++; c.parts == 1 || outcomeOf(err) < outcomeOf(c.Err) {
		c.Err = err
	}
	if err != nil {
		format, args = format+" (%s)", append(args, codeOf(err))
	}
	return c.With(format, args...)
}

// AfterSteps is for a change of several steps. If some were made before Err, the change counts as made, and Err becomes a detail.
func (c Change) AfterSteps(someMade bool) Change {
	if someMade && c.Err != nil {
		c = c.With("incomplete (%s)", codeOf(c.Err))
		c.Err = nil
	}
	return c
}

// outcome is what became of a change. Lower is closer to success.
type outcome int

const (
	made outcome = iota
	unknown
	failed
)

func (o outcome) String() string { return [...]string{"ok", "unknown", "failed"}[o] }

func outcomeOf(err error) outcome {
	switch msg.Code(err) {
	case 0:
		return made
	case kerr.RequestTimedOut.Code, kerr.NotCoordinator.Code, kerr.CoordinatorNotAvailable.Code, kerr.NotLeaderForPartition.Code,
		kerr.UnknownServerError.Code: // these can follow an append that is committed later
		return unknown
	}
	return failed
}

func codeOf(err error) string { return kerr.TypedErrorForCode(msg.Code(err)).Message }

func truncate(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return text[:limit] + "..."
}
