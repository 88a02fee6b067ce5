package rights

import (
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
)

// SubjectRule is what a client needs to do one thing to a subject of the schema registry. Kafka has no ACLs for subjects, so those for
// topics decide: the subjects T-key and T-value follow topic T, and another subject the topic of its name. What concerns all subjects,
// or a whole context, is decided on the cluster.
//
// Subjects are given without their context, so "" stands for all in one.
type SubjectRule struct{ one, all *Rule }

// Rules for subjects.
var (
	// ReadSubject reads its schemas, config and mode, refers to it, and decodes records with its schemas.
	ReadSubject = SubjectRule{Consume, InspectCluster}
	// RegisterSchema adds a version.
	RegisterSchema = SubjectRule{Produce, onCluster(msg.WriteOperation, "registering a schema")}
	// EncodeWithSchema turns JSON into a record. Producers need it, and consumers can read the schema anyway.
	EncodeWithSchema = SubjectRule{onTopic(msg.ReadOperation, "encoding for").or(Produce), InspectCluster}
	// AlterSubject deletes versions, and sets its config and mode. The mode IMPORT also needs ImportSchemas.
	AlterSubject = SubjectRule{onTopic(msg.AlterOperation, "altering the subjects of"), AdministerCluster}
)

// ImportSchemas chooses the ids of schemas, which all subjects share. It takes no name.
var ImportSchemas = onCluster(msg.AlterOperation, "importing schemas")

// For returns the rule that applies to a subject, and the name to check it with.
func (s SubjectRule) For(subject string) (rule *Rule, name string) {
	if subject == "" {
		return s.all, ""
	}
	for _, part := range []string{"-key", "-value"} {
		if topic, ok := strings.CutSuffix(subject, part); ok && topic != "" {
			return s.one, topic
		}
	}
	return s.one, subject
}

// Shows is the Filter for a subject that the client did not name.
func (s SubjectRule) Shows(a *auth.Authority, c *auth.Client, subject string) bool {
	rule, name := s.For(subject)
	return Filter{rule}.Shows(a, c, name)
}
