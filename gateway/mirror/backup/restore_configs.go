package backup

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/kinds"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// configPlan chooses the configs of a restored topic.
type configPlan struct {
	backup *Backup
	dir    string
	// chosen are those of the operator, which stay as they are.
	chosen map[string]string
	// validate returns the configs that a topic would have in effect, which are none without the permission to describe them.
	validate func(ctx context.Context, own map[string]string) (map[string]string, error)

	// configs are set for the topic, and defaults are the cluster's, as far as they are known.
	configs, defaults map[string]string
	// policyUnknown is set if the original may have been compacted, so that its retention may have had no effect.
	policyUnknown bool
	// notes say how the topic differs from its original, by config.
	notes map[string]string
}

func (b *Backup) newConfigPlan(dir string, chosen map[string]string) *configPlan {
	p := &configPlan{backup: b, dir: dir, chosen: chosen, configs: map[string]string{}, notes: map[string]string{}}
	for key, value := range b.Configs {
		if kind := kinds.OfConfig(key); kind.CarriedBy(kinds.Backup) {
			p.configs[key] = value
		} else if _, replaced := chosen[key]; !replaced {
			p.notes[key] = describeLeftOut(key, value, kind.In(kinds.Backup).Note)
		}
	}
	maps.Copy(p.configs, chosen)
	p.inheritCleanup()
	return p
}

func (p *configPlan) say(to io.Writer) {
	for _, key := range slices.Sorted(maps.Keys(p.notes)) {
		fmt.Fprintln(to, p.notes[key])
	}
}

// PreviewConfigs says how a topic with the records of the backup in dir would differ from its original, in a cluster without bounds.
func (b *Backup) PreviewConfigs(ctx context.Context, to io.Writer, dir string, chosen map[string]string) error {
	p := b.newConfigPlan(dir, chosen)
	p.validate = func(context.Context, map[string]string) (map[string]string, error) { return nil, nil }
	err := p.keepRecords(ctx)
	p.say(to)
	return err
}

// planConfigs returns a plan whose configs the cluster accepts.
func (r *restoring) planConfigs(ctx context.Context) (*configPlan, error) {
	p := r.backup.newConfigPlan(r.Dir, r.Configs)
	p.validate = func(ctx context.Context, own map[string]string) (map[string]string, error) {
		validated, err := r.cluster.ValidateCreateTopics(ctx, int32(len(r.backup.Partitions)), r.ReplicationFactor,
			kafkaclient.Pointers(own), r.Name)
		return effectiveConfigs(validated[r.Name]), created(validated, err)
	}
	if err := r.dropUnusableTiering(ctx, p.configs); err != nil {
		return nil, err
	}
	p.defaults, _ = p.validate(ctx, nil) // bounds may exclude the defaults, and any other error is repeated
	if err := p.keepRecords(ctx); err != nil {
		return nil, err
	}
	if err := p.inheritOthers(ctx); err != nil {
		return nil, err
	}
	return p, p.noteHistoryStarts(ctx)
}

// effectiveConfigs returns what the cluster has reported for a new topic, its defaults included.
func effectiveConfigs(created kadm.CreateTopicResponse) map[string]string {
	values := map[string]string{}
	for key, c := range created.Configs {
		if c.Value != nil {
			values[key] = *c.Value
		}
	}
	return values
}

// inheritCleanup sets the cleanupConfigs that the original had as defaults. If the policy is unknown, only the one that keeps every record
// is safe.
func (p *configPlan) inheritCleanup() {
	Defaults{Original: p.backup.Inherited}.InheritCleanup(p.configs)
	switch {
	case p.sets(cleanupPolicy):
	case p.backup.Topic == msg.SchemasTopic:
		p.configs[cleanupPolicy] = "compact"
	default:
		p.configs[cleanupPolicy], p.policyUnknown = "delete", true
		p.notes[cleanupPolicy] = "the topic gets cleanup.policy=delete, since the backup names none: if the original was compacted, " +
			"set that with `troupe topic alter`"
	}
}

func (p *configPlan) sets(key string) bool {
	_, set := p.configs[key]
	return set
}

// isOwn reports whether a config was set for the original, or by the operator.
func (p *configPlan) isOwn(key string) bool {
	_, own := p.backup.Configs[key]
	_, chosen := p.chosen[key]
	return own || chosen
}

// followDefaults removes the cleanupConfigs that nobody has set and that equal the cluster's defaults, so that the topic follows these.
func (p *configPlan) followDefaults() {
	for _, key := range cleanupConfigs {
		if value, known := p.defaults[key]; known && value == p.configs[key] && !p.isOwn(key) {
			delete(p.configs, key)
		}
	}
}

func (p *configPlan) inheritOthers(ctx context.Context) error {
	notes, err := Defaults{Original: p.backup.Inherited, Here: p.defaults}.InheritOthers(p.configs, p.checker(ctx))
	maps.Copy(p.notes, notes)
	return err
}

// checker returns a function that fails if the cluster rejects the current configs.
func (p *configPlan) checker(ctx context.Context) func() error {
	return func() error {
		_, err := p.validate(ctx, p.configs)
		return err
	}
}

// noteHistoryStarts guards the topic against forks of its past (kinds.HistoryStarts). Transactions and compaction leave unused offsets, so
// a backup without any has its whole history.
func (p *configPlan) noteHistoryStarts(ctx context.Context) error {
	var ends []int64
	whole := true
	for _, part := range p.backup.Partitions {
		ends, whole = append(ends, part.End), whole && part.Records == part.End-part.Start
	}
	if p.sets(msg.ImportEndsConfig) || whole && !p.config().Compact {
		return nil
	}
	if whole { // a compacted topic without the config is taken for a copy up to its beginning
		ends = []int64{0}
	}
	rejection, err := setIfAccepted(p.configs, msg.ImportEndsConfig, configs.FormatImportEnds(ends), p.checker(ctx))
	if rejection != "" && !whole {
		p.notes[msg.ImportEndsConfig] = "warning: not all nodes are upgraded, so nothing will prevent a fork at an earlier offset, " +
			"which can split a transaction or lack keys"
	}
	return err
}

// value returns what a config will be, or "" if that is unknown.
func (p *configPlan) value(key string) string {
	if p.sets(key) {
		return p.configs[key]
	}
	return p.defaults[key]
}

// config returns what the cleanupConfigs mean.
func (p *configPlan) config() msg.TopicConfig {
	own := map[string]string{}
	for _, key := range cleanupConfigs {
		if value := p.value(key); value != "" || key == cleanupPolicy {
			own[key] = value
		}
	}
	return configs.Topic(configs.Layers{Own: own})
}
