package registry

import (
	"encoding/json"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/http/registry/catalog"
	"github.com/troupe/troupe/gateway/http/registry/schema"
)

// NewSchema is a schema that a client has sent.
type NewSchema struct {
	Schema     string             `json:"schema"`
	Type       schema.Type        `json:"schemaType"`
	References []schema.Reference `json:"references"`
	Metadata   json.RawMessage    `json:"metadata"`
	RuleSet    json.RawMessage    `json:"ruleSet"`
	// ID and Version are only for subjects in IMPORT mode. 0 and -1 mean none.
	ID      int `json:"id"`
	Version int `json:"version"`
}

// posted reads the schema of a request for a subject.
func (q *request) posted(subject string) (*catalog.Version, error) {
	var b NewSchema
	if err := q.body(&b); err != nil {
		return nil, err
	}
	return q.prepare(subject, b)
}

// prepare makes an identified version of a schema that a client has sent for a subject, without a number and an id.
func (w *work) prepare(subject string, b NewSchema) (*catalog.Version, error) {
	if b.Type == schema.Avro {
		b.Type = ""
	}
	v := catalog.NewVersion(catalog.Version{Subject: subject, Version: max(b.Version, 0), ID: max(b.ID, 0), Type: b.Type,
		References: b.References, Metadata: b.Metadata, RuleSet: b.RuleSet})
	l, ok := languages[v.Language()]
	if !ok {
		return nil, fail(invalidSchema, "the schemaType %.40q is not known: it is one of %s", b.Type, typeNames())
	}
	for _, used := range b.References {
		if err := w.registry.need(w.client, msg.ReadOperation, catalog.InContext(catalog.ContextOf(subject), used.Subject)); err != nil {
			return nil, err // what does not fit would tell what the other schema says
		}
	}
	err := w.step(func() (err error) {
		v.Schema, err = l.Store(b.Schema, &w.memory.Meter)
		return err
	})
	if err == nil {
		err = w.step(func() error { return identify(v, false, w.memory) })
	}
	return v, rejected(v, err)
}

// register adds a schema to a subject, unless it has it already.
func (r *Registry) register(q *request) (any, error) {
	subject, err := q.authorized(msg.WriteOperation)
	if err != nil {
		return nil, err
	}
	v, err := q.posted(subject)
	if err != nil {
		return nil, err
	}
	id, err := q.add(v, q.flag("normalize"))
	return struct {
		ID int `json:"id"`
	}{id}, err
}

// findSchema looks a schema up in a subject.
func (r *Registry) findSchema(q *request) (any, error) {
	subject, err := q.authorized(msg.ReadOperation)
	if err != nil {
		return nil, err
	}
	v, posted := q.posted(subject)
	var versions []*catalog.Version
	normalize := q.flag("normalize")
	if err := q.view(ofSubject(subject), func(c *catalog.Catalog) error {
		if versions = c.Versions(subject, q.flag("deleted")); len(versions) == 0 {
			return noSubject(subject)
		}
		normalize = normalize || isNormalizing(configOf(c, subject))
		return posted
	}); err != nil {
		return nil, err
	}
	var found *catalog.Version
	if err := q.step(func() (err error) {
		found, err = q.find(versions, v, normalize)
		return err
	}); err != nil {
		return nil, err
	}
	if found == nil {
		return nil, fail(schemaNotFound, "subject %q does not have this schema", subject)
	}
	found, err = q.formatted(found)
	return versionOf(found), err
}
