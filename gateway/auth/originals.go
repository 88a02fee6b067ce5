package auth

import (
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/immutable"
)

// A staging topic holds the records of its target, and the dead-letter topic that a queue gets by default those of the queue's topic.
// Creating a queue creates both, and the author of a DENY for the original has not thought of them. So a wildcard or a prefix doesn't
// allow there what a DENY forbids on the original. An ALLOW with the whole name does, since its author has meant this topic.
//
// Unlike the copies in copies.go, these topics have users of their own, so they don't need an ALLOW on the original.

// lettersPrefix precedes a queue's name in that of its dead-letter topic.
const lettersPrefix = "dlq."

// Originals are the topics whose records a staging topic or a dead-letter topic holds.
type Originals struct {
	topics []string
	// staged is set for a staging topic, through which a client also writes to the original.
	staged bool
}

// OriginalsOf returns the originals of a topic. Most topics have none. overrides returns the configs of a topic or a group.
func OriginalsOf(topic string, overrides func(msg.ResourceType, string) map[string]string) Originals {
	topic = withoutForks(topic)
	own := overrides(msg.TopicResource, topic)
	if target := configs.DelayTarget(own); target != "" {
		return Originals{topics: []string{target}, staged: true}
	}
	queue, isNamedSo := strings.CutPrefix(topic, lettersPrefix)
	if !isNamedSo || !strings.EqualFold(strings.TrimSpace(own[configs.AcceptsDeadLetters]), "true") {
		return Originals{}
	}
	// The queue's name always counts, so that naming another topic afterwards uncovers no letters.
	return Originals{topics: slices.Compact([]string{queue, configs.TopicOfQueue(queue, overrides(msg.GroupResource, queue))})}
}

// Topics returns their names.
func (o Originals) Topics() []string { return o.topics }

// originalsIndex has the topics that have originals.
type originalsIndex = immutable.Map[string, Originals]

// updateOriginals returns the index for an image, given that for an earlier one. It is the same map if nothing has changed.
func updateOriginals(index originalsIndex, image, since *metadata.Image) originalsIndex {
	changed := image.ChangedResources(msg.TopicResource, since)
	for _, group := range image.ChangedResources(msg.GroupResource, since) {
		changed = append(changed, lettersPrefix+group)
	}
	for _, topic := range changed {
		switch was, is := index.At(topic), OriginalsOf(topic, image.Overrides); {
		case was.staged == is.staged && slices.Equal(was.topics, is.topics):
		case is.topics == nil:
			index.Delete(topic)
		default:
			index.Set(topic, is)
		}
	}
	return index
}

func (p *policy) originalsOf(t msg.ACLResource, name string) Originals {
	if t != msg.TopicACLResource || p.rules.denials == 0 {
		return Originals{}
	}
	return p.originals.At(withoutForks(name))
}

// withoutForks returns the topic that a failback's fork was made from, whose originals it shares, and any other topic as it is.
func withoutForks(topic string) string {
	if stem, isFork := originalOfFork(msg.TopicACLResource, topic); isFork {
		return withoutForks(stem)
	}
	return topic
}

// withheld returns those of a client's allowed operations on a topic that DENYs on its originals take away. AlterConfigs goes with
// any other, since the configs are what ties the topic to its originals.
func (r *Rules) withheld(c *Client, name string, o Originals, allowed operations) (taken operations) {
	if o.topics == nil {
		return 0
	}
	guarded := setOf(msg.ReadOperation)
	if o.staged {
		guarded |= setOf(msg.WriteOperation)
	}
	rules := r.applicableTo(c, msg.TopicACLResource)
	byPattern := allowed &^ rules.allowedByName(c, name)
	for _, original := range o.topics {
		taken |= byPattern & guarded & rules.grant(c, original).denied
	}
	if taken != 0 {
		taken |= byPattern & setOf(msg.AlterConfigsOperation)
	}
	return taken
}

// WithholdsLetters reports whether only a DENY on a queue's topic keeps a client from reading its dead letters.
func (a *Authority) WithholdsLetters(c *Client, queue string) bool {
	if c == nil || a.Mode() != On || a.isSuper(c) || c.IsLink() {
		return false
	}
	const topic = msg.TopicACLResource
	p, c, letters := a.policy.Load(), a.current(c), lettersPrefix+queue
	return p.rules.withheld(c, letters, p.originalsOf(topic, letters), p.rules.operations(c, topic, letters)) != 0
}

// ExplainWith is Explain for a resource that may have originals.
func (r *Rules) ExplainWith(o Originals, c *Client, op msg.ACLOperation, t msg.ACLResource, name string) Decision {
	taken := r.withheld(c, name, o, r.operations(c, t, name))
	if !taken.has(op) {
		return r.Explain(c, op, t, name)
	}
	for _, cause := range []msg.ACLOperation{msg.ReadOperation, msg.WriteOperation} {
		for _, original := range o.topics {
			d := r.Explain(c, cause, t, original)
			if taken.has(cause) && (op == cause || op == msg.AlterConfigsOperation) && d.ACL != nil && !d.Allowed {
				d.AsCopy = true
				return d
			}
		}
	}
	return Decision{Covered: true, AsCopy: true}
}
