package waves

import (
	"context"
	"errors"
	"slices"

	"github.com/troupe/troupe/gateway/mirror/importer"
)

// Plan says what has moved, and proposes an order for the rest.
type Plan struct {
	Applications []Application `json:"applications"`
	// Written are the topics that the source has got records for while it was watched, or since they have moved.
	Written []Written `json:"written"`
	// Uncopied are the source's topics that have no copy here.
	Uncopied []string `json:"uncopied,omitempty"`
	// BrokerConfigs differ in a way that applications can notice, and Users have a password only in the source.
	BrokerConfigs []importer.BrokerDifference `json:"broker_configs,omitempty"`
	Users         []string                    `json:"missing_users,omitempty"`
	Warnings      []string                    `json:"warnings,omitempty"`
}

// Application is what has to move together.
type Application struct {
	Name string `json:"name"`
	// State is InSource, or else a state of a move.
	State importer.MoveState `json:"state"`
	// Wave is 0 unless it is in the source. It can move when all applications of earlier waves have.
	Wave int `json:"wave,omitempty"`
	// Topics are those that it writes, and Reads the others that its groups read.
	Topics []string `json:"topics,omitempty"`
	Groups []string `json:"groups,omitempty"`
	Reads  []string `json:"reads,omitempty"`
}

// InSource is the state of an application that has not moved, or has moved back.
const InSource importer.MoveState = "in source"

// Written is a topic with producers in the source.
type Written struct {
	Topic   string `json:"topic"`
	Offsets int64  `json:"offsets"`
	// Moved is set if it takes producers here, so that nothing copies these records.
	Moved   bool     `json:"moved,omitempty"`
	Writers []string `json:"writers,omitempty"`
}

// gather adds to the source's groups what else it reveals. What it denies or lacks only makes the evidence weaker.
func (m *Migration) gather(ctx context.Context, groups map[string]group) *evidence {
	e := &evidence{groups: groups, topics: those(sortedKeys(m.topics), func(name string) bool {
		t := m.topics[name]
		return t.Err == nil && (t.State != importer.Missing || importer.Filter{}.Selects(name))
	})}
	for _, name := range e.topics {
		if target := m.topics[name].DelayTarget; target != "" {
			e.delays = append(e.delays, importer.Usage{Topics: []string{name, target}})
		}
	}
	var errs [2]error
	e.producers, errs[0] = m.source.producers(ctx, e.topics)
	e.principals, errs[1] = m.importer.Principals(ctx, importer.Usage{Topics: e.topics, Groups: sortedKeys(groups)})
	for _, err := range errs {
		if err != nil {
			m.warn("it is not fully known who writes which topic: %v", err)
		}
	}
	for _, hidden := range m.importer.Hidden(ctx) {
		m.warn("not seen: %s", hidden)
	}
	return e
}

func (m *Migration) remains(r resource) bool {
	return m.ownerOf(r) == nil && (r.isGroup || !m.owners.Topic(r.name).Open)
}

// Plan watches the source, and changes nothing.
func (m *Migration) Plan(ctx context.Context) (*Plan, error) {
	groups, err := m.source.groups(ctx, nil)
	if err != nil {
		return nil, err
	}
	e := m.gather(ctx, groups)
	p := &Plan{Applications: m.applications(e), Uncopied: those(e.topics, func(name string) bool {
		return (m.topics[name].State == importer.Missing || m.topics[name].State == importer.Unrelated) && !m.wasReset(name)
	})}
	for _, name := range sortedKeys(m.topics) {
		if err := m.topics[name].Err; err != nil {
			m.warn("not seen: %v", err)
		}
	}
	for _, name := range sortedKeys(groups) {
		if owner := m.ownerOf(resource{name, true}); owner != nil && owner.State == importer.Moved && groups[name].active {
			m.warn("group %q has moved, and STILL HAS MEMBERS in the source%s: stop them", name, aside(groups[name].clients))
		}
	}
	var errs [2]error
	p.BrokerConfigs, errs[0] = m.importer.CompareBrokers(ctx)
	p.Users, errs[1] = m.importer.MissingUsers(ctx)
	if err := errors.Join(errs[:]...); err != nil {
		m.warn("%v", err)
	}
	p.Written, err = m.watchWrites(ctx, e)
	p.Warnings = m.result.Warnings
	return p, err
}

func (m *Migration) applications(e *evidence) []Application {
	all, taken, ties := []Application{}, map[string]bool{}, e.ties()
	earlier := map[resource]string{}
	for _, move := range m.moves {
		u := usageOf(&move)
		taken[move.Name] = true
		if move.State != importer.MovedBack {
			all = append(all, Application{Name: move.Name, State: move.State, Topics: u.Topics, Groups: u.Groups})
			continue
		}
		ties = append(ties, u)
		for _, r := range resourcesOf(u) {
			earlier[r] = move.Name
		}
	}
	for _, a := range e.applications(m.remains, ties) {
		a.State, a.Name = InSource, earlier[resourcesOf(importer.Usage{Topics: a.Topics, Groups: a.Groups})[0]]
		if a.Name == "" {
			a.Name = e.proposeName(&a, taken)
		}
		all, taken[a.Name] = append(all, a), true
	}
	for n, a := range all {
		all[n].Reads = inputOf(importer.Usage{Topics: a.Topics, Groups: a.Groups}, e.groups)
	}
	return all
}

// inputOf returns the topics that an application reads, and does not write.
func inputOf(u importer.Usage, groups map[string]group) (topics []string) {
	for _, name := range u.Groups {
		topics = append(topics, groups[name].topics()...)
	}
	return those(distinct(topics), func(topic string) bool { return !slices.Contains(u.Topics, topic) })
}

func (m *Migration) watchWrites(ctx context.Context, e *evidence) ([]Written, error) {
	before, err := m.source.endsUnlessDeleted(ctx, e.topics)
	if err == nil {
		err = m.pause(ctx)
	}
	if err != nil {
		return nil, err
	}
	for _, move := range those(m.moves, func(move importer.Move) bool { return move.State == importer.Moved }) {
		for name, t := range move.Topics {
			before[name] = t.Shared
		}
	}
	now, err := m.source.endsUnlessDeleted(ctx, e.topics)
	all := []Written{}
	for _, topic := range e.topics {
		w := Written{Topic: topic, Moved: m.owners.Topic(topic).Open && m.topics[topic].Link == "" || m.wasReset(topic)}
		for p, end := range now[topic] {
			w.Offsets += max(end-before.at(topic, int32(p)), 0)
		}
		if w.Offsets > 0 {
			w.Writers = e.writers(topic)
			all = append(all, w)
		}
	}
	return all, err
}
