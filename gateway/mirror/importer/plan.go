package importer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// State is how far a topic is.
type State string

// The states. An unrelated topic has the name of one to copy, and is not its copy.
const (
	Missing   State = "missing"
	Importing State = "importing"
	Finished  State = "finished"
	Unrelated State = "unrelated"
)

// The configs that an imported topic has for the import.
const (
	sourceConfig = msg.ImportSourceConfig
	storedConfig = msg.StoredBatchesConfig
)

// plan is what a topic needs.
type plan struct {
	name     string
	state    State
	from, to kadm.TopicDetail
	origin   string             // import.source
	configs  map[string]*string // with which to create it
	// replicas is the replication factor of new copies, and keptReplicas that of a deleted copy if it was higher.
	replicas, keptReplicas int16
	lost                   []string // configs that can't be copied, with the reason
	differ                 []ConfigDifference
	changes                []kadm.AlterConfig // with which the copy follows
	policy                 policy
	delayTarget            string // where the original delivers delayed records, or ""
	noDelays               string // why the copy does not deliver them, or ""
	retention              int64  // retention.ms of the original, or 0 if it is unknown
	err                    error  // why a cluster does not describe it; only name is set then
	// The others concern links: link.path, the link that has copied the topic, and why what is here keeps it from being copied.
	path     []string
	owner    string
	conflict error
	// closed is set if a switchover has closed the original.
	closed bool
}

// plans is planAll for the topics that may be copied.
func (i *Importer) plans(ctx context.Context) ([]plan, error) {
	all, err := i.planAll(ctx)
	if err != nil {
		return nil, err
	}
	kept, _ := i.withoutMoved(ctx, all)
	return kept, nil
}

// planAll compares all selected topics, sorted by name.
func (i *Importer) planAll(ctx context.Context) ([]plan, error) {
	from, err := i.viewSource(ctx)
	if err = cmp.Or(i.confirm(ctx), err); err != nil {
		return nil, fmt.Errorf("looking at the topics of the source: %w", err)
	}
	names := from.topics.Names()
	slices.Sort(names)
	if len(names) == 0 {
		return nil, nil
	}
	to, err := view(ctx, i.to, i.Target, func(t kadm.TopicDetail) bool {
		name, isCopy := strings.CutPrefix(t.Topic, i.here(""))
		return isCopy && from.topics[name].Topic != ""
	})
	if err != nil {
		return nil, fmt.Errorf("looking at the topics of this cluster: %w", err)
	}
	defaults, replicas, err := i.defaults(ctx)
	if err != nil {
		return nil, fmt.Errorf("looking at the default configs of this cluster: %w", i.to.explain(err, "Create on the cluster"))
	}
	noTiering, err := i.whyNoTiering(ctx, from, to)
	if err != nil {
		return nil, fmt.Errorf("checking this cluster for tiered storage: %w", err)
	}
	// A way back may have closed a topic since it was selected. It then looks like a copy here, but still has records of its own.
	names = slices.DeleteFunc(names, func(name string) bool { return !i.Selected(name) })
	all := make([]plan, 0, len(names))
	for _, name := range names {
		here := i.here(name)
		if _, exists := to.topics[here]; !exists && i.Link != nil && i.Link.Filter.SkipsFork(name) {
			continue
		}
		if err := cmp.Or(from.failed[name], to.failed[here]); err != nil {
			all = append(all, plan{name: name, err: fmt.Errorf("topic %s: %w", name, err)})
			continue
		}
		t := from.topics[name]
		p := plan{name: name, state: Missing, from: t, replicas: replicas, origin: i.sourceCluster + "/" + msg.TopicID(t.ID).String()}
		own := replicas
		if t, exists := to.topics[here]; exists {
			p.to = t
			p.state = stateOf(to.own(here, sourceConfig), to.own(here, storedConfig), p.origin)
			if p.state == Importing && !hasID(p.from) && len(p.from.Partitions) < len(t.Partitions) {
				p.state = Unrelated // the source's topic was created again
			}
			own = int16(t.Partitions.NumReplicas())
		}
		p.policy = policyOf(from.configs[name], to.configs[here])
		p.compareConfigs(topicConfigs{from: from.configs[name], to: to.configs[here], defaults: defaults, replicas: own,
			noTiering: noTiering, noDelays: i.whyNoDelays(name, from),
			reversed: strings.HasPrefix(from.own(name, sourceConfig), i.targetCluster+"/")})
		i.planOwner(&p, from, to)
		all = append(all, p)
	}
	return all, nil
}

// planOwner completes a plan with who may write to the copy.
func (i *Importer) planOwner(p *plan, from, to *clusterView) {
	p.owner = to.own(i.here(p.name), msg.LinkNameConfig)
	switch {
	case i.Link != nil:
		i.planLink(p, from, to)
	case p.owner == "" || p.state != Importing:
	case strings.HasPrefix(p.owner, linkapi.WayBackPrefix): // it is closed, and may still have records of its own
		p.state = Finished
	default:
		p.conflict = fmt.Errorf("topic %s is the copy of link %s; exclude it", p.name, p.owner)
	}
}

func stateOf(source, stored, origin string) State {
	switch {
	case source != origin:
		return Unrelated
	case stored == "true":
		return Importing
	}
	return Finished
}

// policyOf returns what any of the clusters does with the records of a topic.
func policyOf(clusters ...map[string]kadm.Config) (p policy) {
	for _, all := range clusters {
		if c, ok := all["cleanup.policy"]; ok {
			p.compacts = p.compacts || strings.Contains(c.MaybeValue(), "compact")
			p.deletes = p.deletes || strings.Contains(c.MaybeValue(), "delete")
		}
	}
	p.deletes = p.deletes || !p.compacts // DeleteRecords works then
	return p
}

func (p *plan) places() *places { return &places{p.from, p.to, p.policy, p.delayTarget != ""} }

// obstacle returns why the topic can't be copied, or nil.
func (p *plan) obstacle() error {
	if p.conflict != nil {
		return p.conflict
	}
	if p.state == Unrelated {
		return fmt.Errorf("topic %s exists here, and is no copy of that of the source; one of them may have been deleted and created "+
			"again; exclude it, or delete it here", p.name)
	}
	return p.err
}

// hasID reports whether a topic has an id. It has none before Kafka 2.8.
func hasID(t kadm.TopicDetail) bool { return t.ID != kadm.TopicID{} }

// defaults returns the configs and the number of replicas that a topic gets here if nothing else is said.
func (i *Importer) defaults(ctx context.Context) (map[string]kadm.Config, int16, error) {
	answers, err := i.target.ValidateCreateTopics(ctx, 1, i.ReplicationFactor, nil, msg.ProbedTopic)
	if err != nil {
		return nil, 0, err
	}
	a := answers[msg.ProbedTopic]
	if a.Err != nil {
		return nil, 0, why(a.Err, a.ErrMessage)
	}
	if len(a.Configs) == 0 { // every config of the source would count as unknown here, and be dropped
		return nil, 0, fmt.Errorf("the import's user needs DescribeConfigs on topic %s", msg.ProbedTopic)
	}
	return a.Configs, a.ReplicationFactor, nil
}
