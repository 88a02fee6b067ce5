package auth

import (
	"crypto/rand"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// Troupe chooses the names of two kinds of topics that hold the records of another one: the fork of a failback, and the staging topic of
// a restore. Nobody has written ACLs with these names in mind. So a wildcard or a prefix allows nothing on such a copy that isn't allowed
// on its original, and the original's DENYs apply.
//
// A fork is known by its name alone, which outlasts its link and is the same in every cluster that copies it.

// forkStemLength is the most that a fork's name has of the original's.
const forkStemLength = 200

// FailbackForkName returns a new name for the fork in which a failback keeps the records of a topic.
func FailbackForkName(topic string) string {
	return topic[:min(len(topic), forkStemLength)] + msg.ForkInfix + strings.ToLower(rand.Text()[:msg.ForkTagLength])
}

// originalOfFork reverses FailbackForkName. The original is "" if its name may have been cut off.
func originalOfFork(t msg.ACLResource, name string) (original string, isFork bool) {
	if t != msg.TopicACLResource {
		return "", false
	}
	original, isFork = msg.StemOfFork(name)
	if len(original) >= forkStemLength {
		original = ""
	}
	return original, isFork
}

// limitOfCopy returns the most that a client may do to a copy: what it may do to the original, and what ACLs allow by the copy's whole
// name, unless it is denied on the original.
func (r *Rules) limitOfCopy(c *Client, name, original string) operations {
	const topic = msg.TopicACLResource
	rules := r.applicableTo(c, topic)
	byName := rules.allowedByName(c, name)
	if original == "" {
		return byName
	}
	for of, isFork := original, true; isFork; of, isFork = originalOfFork(topic, of) {
		byName &^= rules.grant(c, of).denied
	}
	return r.operations(c, topic, original) | byName
}

// explainCopy applies limitOfCopy to the decision about a copy.
func (r *Rules) explainCopy(d Decision, c *Client, op msg.ACLOperation, name, original string) Decision {
	if !d.Allowed || r.limitOfCopy(c, name, original).has(op) {
		return d
	}
	d = Decision{Covered: true}
	if original != "" {
		d = r.Explain(c, op, msg.TopicACLResource, original)
	}
	d.AsCopy = true
	return d
}
