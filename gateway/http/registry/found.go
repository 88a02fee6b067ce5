package registry

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/gateway/schema/schemajson"
)

// Found is a schema that records name by its id or its GUID.
type Found struct {
	// Topic, Context and ID identify the schema. If the registry's topic is created again, an import can reuse ids.
	Topic   msg.TopicID
	Context string
	ID      int
	Type    schema.Type

	registry *Registry
	version  *catalog.Version
}

// Find returns the schema with an id for a client that passes a rule for at least one subject with it. As the subjects
// T-key and T-value follow topic T, the rights to a topic suffice for the schemas of its records.
//
// The id is one of the default context, unless only another context has it under subject, which may be "" or name a context.
func (r *Registry) Find(ctx context.Context, client *auth.Client, subject string, id schemaid.ID, to rights.SubjectRule) (*Found, error) {
	f := &Found{registry: r}
	all, err := r.lookUpID(ctx, id, &f.Topic, func(c *catalog.Catalog) []*catalog.Version { return c.NamedFor(subject, id) })
	if err != nil {
		return nil, err
	}
	if err := r.needForID(client, all, to); err != nil {
		return nil, err
	}
	if err := checkContexts(all); err != nil {
		return nil, err
	}
	if f.version = all[0]; slices.ContainsFunc(all, func(v *catalog.Version) bool { return v.ID != f.version.ID }) {
		if f.version, err = r.chooseByGUID(client, all, to); err != nil {
			return nil, err
		}
	}
	f.Context, f.ID, f.Type = catalog.ContextOf(f.version.Subject), f.version.ID, f.version.Language()
	return f, nil
}

// checkContexts returns an error if versions of several contexts may be different schemas. References are resolved in each context.
func checkContexts(all []*catalog.Version) error {
	first := all[0]
	for _, v := range all[1:] {
		same := v.GUID == first.GUID && v.Language() == first.Language() && len(v.References) == 0
		if !same && catalog.ContextOf(v.Subject) != catalog.ContextOf(first.Subject) {
			return fail(unprocessableEntity, "both %s and %s have the schema %d, and a record does not name its context: "+
				"add context=NAME to the URL", first.Subject, v.Subject, first.ID)
		}
	}
	return nil
}

// refreshTimeout is how long Refresh waits for the leader of the registry's topic.
const refreshTimeout = time.Second

// Refresh reads what other nodes have registered. Find does so only for an unknown id, and would miss that another context has got
// a known one. Without a leader, the node continues with what it knows.
func (r *Registry) Refresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	_ = r.store.refresh(ctx) // Find reports the error if it lacks a schema
}

// chooseByGUID returns the first version that the client may use, of several schemas with one GUID. They can differ, as the hash has
// no type and no separators. Its error depends on the client, so it is no *Error, which callers remember for the id.
func (r *Registry) chooseByGUID(client *auth.Client, all []*catalog.Version, to rights.SubjectRule) (*catalog.Version, error) {
	var first *catalog.Version
	for _, v := range all {
		if !r.shows(client, to, v.Subject) {
			continue
		}
		if first = cmp.Or(first, v); v.Language() != first.Language() {
			return nil, fmt.Errorf("the GUID %v is that of the %s schema %d and of the %s schema %d: delete one with permanent=true",
				v.GUID, first.Language(), first.ID, v.Language(), v.ID)
		}
	}
	return cmp.Or(first, all[0]), nil
}

// Codec parses the schema, which takes long, and returns what converts its values. What that keeps stays charged to m.
func (f *Found) Codec(m *Memory) (*schemajson.Codec, error) {
	s, err := f.registry.parse(f.version, m)
	if err != nil {
		return nil, err
	}
	stored, err := rulesOf(f.version, m)
	if err != nil {
		return nil, err
	}
	return schemajson.New(stored, s)
}

// rulesOf returns a version with its rules, and without its schema. They stay charged to m.
func rulesOf(v *catalog.Version, m *Memory) (*schemaclient.Stored, error) {
	rules := schema.ShapeOf(v.RuleSet)
	if err := m.Charge(8*rules.Bytes + 120*rules.Values); err != nil {
		return nil, err
	}
	stored := &schemaclient.Stored{ID: v.ID, Version: v.Version, Schema: schemaclient.Schema{Type: v.Language()}}
	_ = json.Unmarshal(v.RuleSet, &stored.RuleSet) // what is absent or malformed is no rule
	return stored, nil
}

// lookUpID returns the versions that list finds for an id, which are at least one, and sets the topic that they are from.
func (r *Registry) lookUpID(ctx context.Context, id schemaid.ID, topic *msg.TopicID, list func(*catalog.Catalog) []*catalog.Version,
) ([]*catalog.Version, error) {
	var all []*catalog.Version
	find := func(c *catalog.Catalog) error {
		all, *topic = list(c), r.store.at.Topic
		return nil
	}
	// An id never changes its schema, so readers of records need not wait for news. But only the topic's leader can say that
	// an id is unknown, and deserializers give up on a record for that.
	if _ = r.store.latest(find); len(all) == 0 {
		if err := r.store.current(ctx, find); err != nil {
			return nil, err
		}
	}
	if len(all) == 0 {
		return nil, fail(schemaNotFound, "no schema has the id %v", id)
	}
	return all, nil
}
