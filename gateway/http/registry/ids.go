package registry

import (
	"encoding/json"
	"slices"
	"strconv"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

// identified is the answer with the schema of an id.
type identified struct {
	GUID       string             `json:"guid,omitempty"`
	Type       schema.Type        `json:"schemaType,omitempty"`
	References []schema.Reference `json:"references,omitempty"`
	Metadata   json.RawMessage    `json:"metadata,omitempty"`
	RuleSet    json.RawMessage    `json:"ruleSet,omitempty"`
	Schema     string             `json:"schema"`
	MaxID      int                `json:"maxId,omitempty"`
}

func identifiedOf(v *catalog.Version, guid string) identified {
	return identified{GUID: guid, Type: v.Type, References: v.References, Metadata: v.Metadata, RuleSet: v.RuleSet, Schema: v.Schema}
}

// withID returns the versions that have the id of the path, soft-deleted ones included. The client may read at least one.
func (r *Registry) withID(q *request) ([]*catalog.Version, error) {
	id, err := strconv.ParseInt(q.PathValue("id"), 10, 32)
	if err != nil {
		return nil, fail(schemaNotFound, "%.40q is not the id of a schema", q.PathValue("id"))
	}
	context := q.context
	if subject := q.query.Get("subject"); subject != "" {
		context = catalog.ContextOf(catalog.InContext(context, subject))
	}
	all, err := r.lookUpID(q.ctx, schemaid.ID{Number: int(id)}, new(msg.TopicID), func(c *catalog.Catalog) []*catalog.Version {
		return c.ByID(context, int(id))
	})
	if err != nil {
		return nil, err
	}
	if err := r.needForID(q.client, all, rights.ReadSubject); err != nil {
		return nil, err
	}
	return all, q.memory.Charge(len(all) * listItemBytes)
}

func (r *Registry) getSchema(q *request) (any, error) {
	all, err := r.withID(q)
	if err != nil {
		return nil, err
	}
	v, err := q.formatted(all[0])
	if err != nil {
		return nil, err
	}
	// Versions with one id can differ in their text, and so in their GUIDs. That of the client's subject lasts as long as the subject.
	subject := catalog.InContext(q.context, q.query.Get("subject"))
	own := max(0, slices.IndexFunc(all, func(v *catalog.Version) bool { return v.Subject == subject && q.sees(subject) }))
	answer := identifiedOf(v, guidOf(all[own], q.wantsGUIDs()))
	if q.flag("fetchMaxId") {
		_, err = r.store.view(q.ctx, func(c *catalog.Catalog) { answer.MaxID = max(c.LastID(), v.ID) })
	}
	return answer, err
}

func (r *Registry) getSchemaText(q *request) (any, error) {
	all, err := r.withID(q)
	if err != nil {
		return nil, err
	}
	return q.formattedText(all[0])
}

func (q *request) formattedText(v *catalog.Version) (any, error) {
	v, err := q.formatted(v)
	if err != nil {
		return nil, err
	}
	return plainText(v.Schema), nil
}

// used returns where an id is used, as far as the client may know.
func (r *Registry) used(q *request) ([]*catalog.Version, error) {
	if err := q.view(ofAll, func(*catalog.Catalog) error { return nil }); err != nil {
		return nil, err
	}
	all, err := r.withID(q)
	return slices.DeleteFunc(all, func(v *catalog.Version) bool { return v.Deleted && !q.flag("deleted") || !q.sees(v.Subject) }), err
}

func (r *Registry) listSubjectsOfID(q *request) (any, error) {
	all, err := r.used(q)
	names := []string{}
	for _, v := range all {
		names = append(names, v.Subject)
	}
	return page(q.query, slices.Compact(names)), err
}

func (r *Registry) listVersionsOfID(q *request) (any, error) {
	type place struct {
		Subject string `json:"subject"`
		Version int    `json:"version"`
	}
	all, err := r.used(q)
	places := []place{}
	for _, v := range all {
		places = append(places, place{v.Subject, v.Version})
	}
	return page(q.query, places), err
}

func (r *Registry) listTypes(*request) (any, error) { return types(), nil }
