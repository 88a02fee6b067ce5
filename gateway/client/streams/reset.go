package streams

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// Reset deletes the offsets, the changelogs and the repartition topics of an application, so that it begins anew at the start of its
// inputs. All instances must have stopped. They discard their stores by themselves. Output topics stay, as do the topics of steps that the
// topology no longer has. It is safe to repeat.
//
// It deletes nothing if one of the topics belongs to another application or is protected from deletion, or if an input has got more
// partitions, so that two tasks would each get a part of a key's records. It first logs why a replay may have other results than the
// first run, as after the compaction of a joined table.
func Reset(ctx context.Context, c client.Client, t *Topology) error {
	parts, err := t.parts()
	if err != nil {
		return err
	}
	r := &resetter{client: c, application: t.name}
	for _, p := range parts {
		r.internal = append(r.internal, p.internalTopics()...)
		for _, in := range p.inputs() {
			input := resetInput{topic: in.topic, traits: t.traitsOf(in)}
			if len(p.stores) > 0 {
				input.changelog = p.stores[0].topic
			}
			r.inputs = append(r.inputs, input)
		}
	}
	return r.wrap(r.reset(ctx))
}

// resetter knows as much of an application as a reset needs, from its topology or from its commits.
type resetter struct {
	client      client.Client
	application string
	// internal has changelogs and repartition topics.
	internal []string
	inputs   []resetInput
}

type resetInput struct {
	topic, traits string
	// changelog is one of the input's own part, or "".
	changelog string
}

func (in resetInput) has(trait string) bool { return strings.Contains(in.traits, trait) }

func (r *resetter) wrap(err error) error {
	if errors.Is(err, client.ErrGroupNotEmpty) {
		return fmt.Errorf("resetting %s: stop all its instances, and wait for the session timeout of killed ones: %w", r.application, err)
	} else if err != nil {
		return fmt.Errorf("resetting %s: %w", r.application, err)
	}
	return nil
}

func (r *resetter) reset(ctx context.Context) error {
	if err := r.checkTopics(ctx); err != nil {
		return err
	}
	var caveats []string
	for _, in := range r.inputs {
		if split, err := r.findSplitKey(ctx, in, client.Earliest()); err != nil {
			return err
		} else if split != "" {
			return errors.New(split)
		}
		found, err := r.findCaveats(ctx, in, client.Earliest())
		if err != nil {
			return err
		}
		caveats = append(caveats, found...)
	}
	for _, caveat := range caveats {
		clientinternal.LossLogger(r.client).Warn("a replay may have other results: "+caveat, "application", r.application)
	}
	if err := r.client.Admin().DeleteGroup(ctx, r.application); err != nil && !errors.Is(err, client.ErrUnknownGroup) {
		return err
	}
	return r.deleteTopics(ctx)
}

// checkTopics rejects internal topics that must not or can't be deleted. With a changelog left, the application would not start.
func (r *resetter) checkTopics(ctx context.Context) error {
	for _, name := range r.internal {
		if err := checkOwner(ctx, r.client, r.application, name); err != nil {
			return err
		}
	}
	for _, name := range r.topics() {
		details, err := clientinternal.DescribeTopic(ctx, r.client, name)
		if err == nil && details.Configs["deletion.protection"] == "true" {
			return fmt.Errorf("topic %s is protected from deletion: set its config deletion.protection to false first", name)
		}
	}
	return nil
}

// topics returns what is deleted, in an order in which Run fails after any interruption that leaves state: the offsets of a repartition
// topic list the changelogs behind it, and the state offsets are after those of a reset.
func (r *resetter) topics() []string {
	changelogs := slices.DeleteFunc(slices.Clone(r.internal), func(name string) bool { return !strings.HasSuffix(name, changelogSuffix) })
	others := slices.DeleteFunc(slices.Clone(r.internal), func(name string) bool { return strings.HasSuffix(name, changelogSuffix) })
	if slices.ContainsFunc(r.inputs, func(in resetInput) bool { return in.has(traitCounted) }) {
		others = append(others, r.application+stateOffsetsSuffix)
	}
	return append(changelogs, others...)
}

func (r *resetter) deleteTopics(ctx context.Context) error {
	for _, name := range r.topics() {
		if err := r.client.Admin().DeleteTopic(ctx, name); err != nil && !errors.Is(err, client.ErrUnknownTopic) {
			return err
		}
	}
	r.awaitDeletion(ctx)
	return nil
}

// awaitDeletion waits for a while until the topics are no longer described. Kafka's brokers learn of a deletion after its response, and an
// instance that still found the old state would fail, since the offsets are set back.
func (r *resetter) awaitDeletion(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for _, name := range r.topics() {
		for {
			_, err := clientinternal.DescribeTopic(ctx, r.client, name)
			if errors.Is(err, client.ErrUnknownTopic) || err != nil && !clientinternal.IsTransient(err) {
				break
			}
			if !clock.Sleep(ctx, clock.System(), firstBackoff) {
				return
			}
		}
	}
}

// findSplitKey describes a record from before an input's growth that a replay would give to another task than its key's later records.
// It returns "" if there is none.
func (r *resetter) findSplitKey(ctx context.Context, in resetInput, from client.Start) (string, error) {
	if !in.has(traitKeyed) || in.changelog == "" {
		return "", nil
	}
	state, err := clientinternal.CountPartitions(ctx, r.client, in.changelog)
	var now int
	if err == nil {
		now, err = clientinternal.CountPartitions(ctx, r.client, in.topic)
	}
	if errors.Is(err, client.ErrUnknownTopic) || err == nil && now <= state {
		return "", nil
	} else if err != nil {
		return "", err
	}
	for m, err := range r.client.Consumer(in.topic, client.From(from), client.ReadCommitted(), client.UntilEnd()).Messages(ctx) {
		if err != nil {
			return "", err
		}
		if m.Key != nil && client.ByKey(&m, now) != m.Partition {
			return fmt.Sprintf("topic %s has grown from %d to %d partitions, so a replay would divide the records of a key between two "+
				"tasks: %s", in.topic, state, now, grownRemedy), nil
		}
	}
	return "", nil
}

// findCaveats says why the replay of an input may have other results than its first run.
func (r *resetter) findCaveats(ctx context.Context, in resetInput, from client.Start) (caveats []string, _ error) {
	if from == client.Earliest() && (in.has(traitCounted) || in.has(traitTable) || in.has(traitLookedUp)) {
		starts, err := r.client.Admin().Offsets(ctx, in.topic, from)
		if err != nil && !errors.Is(err, client.ErrUnknownTopic) {
			return nil, err
		}
		if slices.ContainsFunc(slices.Collect(maps.Values(starts)), func(start int64) bool { return start > 0 }) {
			caveats = append(caveats, "the first records of "+in.topic+" were deleted, so what the state has of them is lost")
		}
	}
	if in.has(traitLoop) {
		caveats = append(caveats, "the application also writes its input "+in.topic+", so the records of earlier runs are processed "+
			"together with the new ones, unless you delete them")
	}
	if !in.has(traitLookedUp) {
		return caveats, nil
	}
	details, err := clientinternal.DescribeTopic(ctx, r.client, in.topic)
	if errors.Is(err, client.ErrUnknownTopic) {
		return caveats, nil
	} else if err != nil {
		return nil, err
	}
	if details.Configs == nil || strings.Contains(details.Configs["cleanup.policy"], "compact") {
		caveats = append(caveats, "where the joined table "+in.topic+" is compacted, records that are older than their key's oldest "+
			"remaining row find no partner, and an inner join counts them as "+EventUnmatched)
	}
	return caveats, nil
}
