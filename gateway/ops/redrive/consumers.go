package redrive

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/wal/record"
)

// SourceHeader names the topic that a record in a retry topic came from. It does not begin with queue.LetterHeaders, so it survives
// another failure.
const SourceHeader = "__dlq.source.topic"

// ofConsumer reports whether the plan is for the letters that a program has written with the SDK's DeadLetter.
func (p Plan) ofConsumer() bool { return p.DeadLetterTopic != "" }

// publishes reports whether the run needs the copies in the letters.
func (p Plan) publishes() bool { return p.Republish || p.ofConsumer() }

// checkOptions rejects the combinations in which an option would have no effect.
func (p Plan) checkOptions() error {
	switch {
	case p.RetryTopic != "" && !p.ofConsumer():
		return msg.Errorf(kerr.InvalidRequest, "--retry-topic needs --dead-letter-topic: the letters of a queue need neither")
	case p.Republish && p.ofConsumer():
		return msg.Errorf(kerr.InvalidRequest, "--republish has no effect with --dead-letter-topic, which always publishes: leave it out")
	case p.RetryTopic == p.DeadLetterTopic && p.ofConsumer():
		return msg.Errorf(kerr.InvalidRequest, "invalid retry topic: got the dead-letter topic %.255q, want another topic", p.RetryTopic)
	}
	return nil
}

// checkNamedTopics checks the topics that the user has named.
func (t *step) checkNamedTopics() error {
	if name := t.Next.DeadLetterTopic; name == t.broker.Shares().Config(t.group).DeadLetters {
		return msg.Errorf(kerr.InvalidRequest, "%s is the own dead-letter topic of share group %.255s, which gets those records back "+
			"without a copy: leave out --dead-letter-topic", name, t.group)
	}
	if t.Next.RetryTopic == "" {
		return nil
	}
	if err := t.broker.CheckPublish(t.client, t.Next.RetryTopic); err != nil {
		return err
	}
	_, err := t.broker.Topic(t.client, t.Next.RetryTopic) // publishing would create a misspelt one
	return err
}

// findReaders looks up the topics of all groups, also of those that the client may not see: they would get the duplicates, too.
func (t *step) findReaders() error {
	var all []msg.ListedGroup
	done := make(chan error, 1)
	t.broker.Router().ListGroups(true, coordinatorTimeout, func(listed []msg.ListedGroup, failures []error) {
		all = listed
		done <- cmp.Or(failures...)
	})
	if err := <-done; err != nil {
		return fmt.Errorf("looking up which groups read the topics of group %.255s: %w", t.group, err)
	}
	at := slices.IndexFunc(all, func(g msg.ListedGroup) bool { return g.ID == t.group })
	if at < 0 {
		return msg.Errorf(kerr.GroupIDNotFound, "group %.255s not found: check its name, or start a member first", t.group)
	}
	t.isShareGroup = all[at].Type == overview.ShareType
	for _, topic := range all[at].Topics {
		t.read[Origin{Topic: topic}] = true
	}
	t.otherGroups = slices.DeleteFunc(all, func(g msg.ListedGroup) bool { return g.ID == t.group || strings.HasPrefix(g.ID, GroupPrefix) })
	return nil
}

// destination returns the topic that gets the copies of a topic's records.
func (t *step) destination(source string) string { return cmp.Or(t.Next.RetryTopic, source) }

// checkDestinations returns an error if one of the copies would do harm. It is called before any of them is published.
func (t *step) checkDestinations(letters []letter) error {
	sources := map[string]bool{}
	for _, l := range letters {
		if l.hasCopy && t.mayPublish(l.Topic) {
			sources[l.Topic] = true
		}
	}
	remedy := "create a topic for retries, let the group read it, and name it with --retry-topic"
	if t.Next.RetryTopic != "" {
		remedy = "name another topic with --retry-topic"
	}
	for _, source := range slices.Sorted(maps.Keys(sources)) {
		if err := t.broker.CheckPublish(t.client, t.destination(source)); err != nil {
			return err
		}
		if harm := t.harmOfCopies(source); harm != "" {
			return msg.Errorf(kerr.InvalidRequest, "the letters of group %.255s can't be published to %s, since %s: %s", t.group,
				t.destination(source), harm, remedy)
		}
	}
	return nil
}

// harmOfCopies says why the records of a topic must not be published to their destination, or returns "".
func (t *step) harmOfCopies(source string) string {
	to := t.destination(source)
	if config := t.configOf(to); config.Compact || config.Conditions != msg.NoConditions {
		return "it is compacted or has conditional writes, so an old record would take the place of a newer one"
	}
	harm := ""
	for _, g := range t.otherGroups {
		switch {
		case !slices.Contains(g.Topics, source) || !slices.Contains(g.Topics, to):
		case rights.GroupDetails.Shows(t.authority, t.client, g.ID):
			return fmt.Sprintf("group %.255q reads it, too, and would get the records twice", g.ID)
		default:
			harm = "a group that you may not describe reads it, too, and would get the records twice"
		}
	}
	return harm
}

func (t *step) configOf(topic string) msg.TopicConfig {
	return configs.Topic(t.broker.Admin().Configs.Topic(t.broker.Image(), topic))
}

// sendCopies publishes the copies in a consumer's letters. It marks the letters that are gone or have failed.
func (t *step) sendCopies(ctx context.Context, letters []letter) error {
	previous := map[Origin]*letter{}
	for i := range letters {
		// A crash before the commit stores a letter twice. After a topic was created again, an offset is another record's.
		l := &letters[i]
		p := previous[l.Origin]
		l.gone = p == nil || p.hasCopy != l.hasCopy || !bytes.Equal(p.copied.Key, l.copied.Key) ||
			!bytes.Equal(p.copied.Value, l.copied.Value)
		previous[l.Origin] = l
	}
	published, err := t.republish(ctx, letters)
	t.Sent += published
	return err
}

// address returns the copies in the letters of one topic as they are published. A consumer's record returns to its partition, since its
// producer may place keys differently than a node.
func (t *step) address(source string, letters []*letter) []model.Outgoing {
	to := t.destination(source)
	_, partitions := t.broker.Identify(to)
	keepsPartition := t.Next.ofConsumer() && to == source && !t.configOf(to).Placement.Rejects
	records := make([]model.Outgoing, len(letters))
	for i, l := range letters {
		r := model.Outgoing{Record: l.copied, Partition: model.AnyPartition}
		if keepsPartition && int(l.Partition) < partitions {
			r.Partition = l.Partition
		}
		if to != source {
			r.Headers = slices.DeleteFunc(r.Headers, func(h record.Header) bool { return h.Key == SourceHeader })
			r.Headers = append(r.Headers, record.Header{Key: SourceHeader, Value: []byte(source)})
		}
		records[i] = r
	}
	return records
}
