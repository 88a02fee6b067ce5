package streams

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// ResetPlan is a reset that has changed nothing yet.
type ResetPlan struct {
	// Delete has the internal topics that are deleted.
	Delete []string
	// Inputs has the partitions of all inputs, sorted by topic and number.
	Inputs []ResetOffset
	// Caveats say why the replay may have other results than the first run. Execute does not heed them.
	Caveats []string

	resetter *resetter
	offsets  map[client.TopicPartition]clientinternal.Offset
}

// ResetOffset is where a reset moves the group in one partition. From is -1 if it has no offset there.
type ResetOffset struct {
	client.TopicPartition
	From, To int64
	IsTable  bool
}

// PlanReset is for a Reset without the topology, which begins at any position of the streams, such as client.AtTime. Tables are read from
// their start. It knows an application by what its commits have recorded, and fails if the offsets of a topic lack that record.
func PlanReset(ctx context.Context, c client.Client, application string, from client.Start) (*ResetPlan, error) {
	p := &ResetPlan{resetter: &resetter{client: c, application: application}, offsets: map[client.TopicPartition]clientinternal.Offset{}}
	if err := p.fill(ctx, from); err != nil {
		return nil, p.resetter.wrap(err)
	}
	return p, nil
}

// Execute sets the group's offsets, and deletes the internal topics. All instances must have stopped. If it is interrupted, plan again.
func (p *ResetPlan) Execute(ctx context.Context) error {
	r := p.resetter
	if err := clientinternal.SetGroupOffsets(ctx, r.client, r.application, p.offsets); err != nil {
		return r.wrap(err)
	}
	if err := r.deleteTopics(ctx); err != nil {
		return r.wrap(fmt.Errorf("the offsets are set, but not all internal topics are deleted, so repeat the reset: %w", err))
	}
	return nil
}

func (p *ResetPlan) fill(ctx context.Context, from client.Start) error {
	r := p.resetter
	group, err := r.client.Admin().Group(ctx, r.application)
	if err != nil {
		return err
	}
	topics, err := r.client.Admin().Topics(ctx)
	if err != nil {
		return err
	}
	record, err := r.readRecord(group, topics)
	if err == nil {
		err = r.checkTopics(ctx)
	}
	if err != nil {
		return err
	}
	for _, name := range r.topics() {
		if slices.ContainsFunc(topics, func(topic client.TopicInfo) bool { return topic.Name == name }) {
			p.Delete = append(p.Delete, name)
		}
	}
	for _, in := range r.inputs {
		if err := p.addInput(ctx, in, group, from, record); err != nil {
			return err
		}
	}
	return nil
}

func (p *ResetPlan) addInput(ctx context.Context, in resetInput, group client.GroupInfo, from client.Start, record []string) error {
	r := p.resetter
	if in.has(traitTable) {
		from = client.Earliest()
	}
	starts, err := r.client.Admin().Offsets(ctx, in.topic, from)
	if err != nil {
		return err
	}
	traits := strings.NewReplacer(traitAtStart, "", traitMisplaced, "", traitReset, "").Replace(in.traits) + traitReset
	metadata := strings.Join(slices.Concat([]string{progressFormat, "-1"}, record, []string{traits}), " ")
	for _, partition := range slices.Sorted(maps.Keys(starts)) {
		move := ResetOffset{client.TopicPartition{Topic: in.topic, Partition: partition}, -1, starts[partition], in.has(traitTable)}
		if offset, found := group.Committed[move.TopicPartition]; found {
			move.From = offset
		}
		p.Inputs = append(p.Inputs, move)
		p.offsets[move.TopicPartition] = clientinternal.Offset{Offset: move.To, Metadata: metadata}
		if from == client.Earliest() { // 0 stands for the start, wherever retention has moved that when the application runs
			p.offsets[move.TopicPartition] = clientinternal.Offset{Metadata: metadata}
		}
	}
	split, err := r.findSplitKey(ctx, in, client.AtOffsets(starts))
	if err != nil {
		return err
	}
	if split != "" && !in.has(traitMisplaced) {
		return errors.New(split)
	} else if split != "" { // a Repartition can't keep such state, so its Run asks for a reset
		p.Caveats = append(p.Caveats, "topic "+in.topic+" has grown, so the results are wrong unless the application now has a Repartition")
	}
	caveats, err := r.findCaveats(ctx, in, from)
	p.Caveats = append(p.Caveats, caveats...)
	return err
}

// readRecord takes the inputs and the internal topics from the metadata of a group's offsets. It returns the fields that list those
// topics in the offsets of a reset, so that one can be repeated.
func (r *resetter) readRecord(group client.GroupInfo, topics []client.TopicInfo) (record []string, _ error) {
	traits, own, all := map[string]string{}, map[string][]string{}, map[string]bool{}
	for tp := range group.Committed {
		fields, _ := fieldsOf(group.Metadata[tp])
		own[tp.Topic] = append(own[tp.Topic], fields...)
		if !strings.Contains(traits[tp.Topic], traitMisplaced) {
			traits[tp.Topic] = cmp.Or(traitsOf(group.Metadata[tp]), traits[tp.Topic])
		}
		for _, field := range fields {
			if step, _, isRoute := strings.Cut(field, "="); isRoute {
				field = movedPrefix + shortHash([]byte(step))
			}
			all[strings.TrimPrefix(field, fedPrefix)] = true
		}
	}
	changelogs := map[string]string{}
	for _, topic := range topics {
		if hash, is := r.stepOf(topic.Name, changelogSuffix); is && all[hash] {
			r.internal, record, changelogs[hash] = append(r.internal, topic.Name), append(record, fedPrefix+hash), topic.Name
		} else if hash, is := r.stepOf(topic.Name, repartitionSuffix); is && all[movedPrefix+hash] {
			r.internal, record = append(r.internal, topic.Name), append(record, movedPrefix+hash)
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(traits)) {
		in := resetInput{topic: topic, traits: traits[topic]}
		if in.traits == "" {
			return nil, fmt.Errorf("its offsets for %s don't say what the application is, as a tool, another library or an earlier "+
				"release has committed them: let the application commit once with this release of the Go library, delete the "+
				"offsets if it no longer reads the topic, or call streams.Reset", topic)
		}
		for _, field := range own[topic] {
			in.changelog = max(in.changelog, changelogs[field])
		}
		if !in.has(traitRepartition) {
			r.inputs = append(r.inputs, in)
		}
	}
	if r.inputs == nil {
		return nil, fmt.Errorf("the group has no offsets for an input, so nothing says what the application is: call streams.Reset (%w)",
			client.ErrUnknownGroup)
	}
	return record, nil
}

// stepOf returns the hash of the step for which the application would have a topic.
func (r *resetter) stepOf(topic, suffix string) (hash string, is bool) {
	rest, hasPrefix := strings.CutPrefix(topic, r.application+"-")
	step, hasSuffix := strings.CutSuffix(rest, suffix)
	return shortHash([]byte(step)), hasPrefix && hasSuffix
}
