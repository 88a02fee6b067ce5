package registry

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

// wantsGUIDs reports whether responses have the member guid. Older clients fail on members that they don't know, so Confluent's newer
// ones send the first of these headers. The one for Python sends it only with a body, and the second one always.
func (q *request) wantsGUIDs() bool {
	return q.Header.Get("Confluent-Accept-Unknown-Properties") != "" || q.Header.Get("Confluent-Client-Version") != ""
}

// guidOf returns the member guid of a response.
func guidOf(v *catalog.Version, wanted bool) string {
	if !wanted {
		return ""
	}
	return v.GUID.String()
}

// withGUID returns the versions that have the GUID of the path and that the client may read, soft-deleted ones included.
func (r *Registry) withGUID(q *request) ([]*catalog.Version, error) {
	guid, ok := schemaid.ParseGUID(q.PathValue("guid"))
	if !ok {
		return nil, fail(schemaNotFound, "%.40q is not the GUID of a schema", q.PathValue("guid"))
	}
	all, err := r.lookUpID(q.ctx, schemaid.ID{GUID: guid}, new(msg.TopicID), func(c *catalog.Catalog) []*catalog.Version {
		return c.ByGUID(guid)
	})
	if err != nil {
		return nil, err
	}
	if err := q.memory.Charge(len(all) * listItemBytes); err != nil {
		return nil, err
	}
	if visible := slices.DeleteFunc(slices.Clone(all), func(v *catalog.Version) bool { return !q.sees(v.Subject) }); len(visible) > 0 {
		return visible, nil
	}
	return all[:1], r.needForID(q.client, all, rights.ReadSubject)
}

func (r *Registry) getSchemaOfGUID(q *request) (any, error) {
	all, err := r.withGUID(q)
	if err != nil {
		return nil, err
	}
	q.query.Set("referenceFormat", "qualified") // the client does not know the context
	v, err := q.formatted(all[0])
	if err != nil {
		return nil, err
	}
	return identifiedOf(v, v.GUID.String()), nil
}

func (r *Registry) listIDsOfGUID(q *request) (any, error) {
	type place struct {
		Context string `json:"context"`
		ID      int    `json:"id"`
	}
	if err := q.view(ofNone, func(*catalog.Catalog) error { return nil }); err != nil {
		return nil, err
	}
	all, err := r.withGUID(q)
	places := []place{}
	for _, v := range all {
		places = append(places, place{catalog.ContextOf(v.Subject), v.ID})
	}
	if err != nil && errorOf(err).Code == schemaNotFound {
		err = nil
	}
	return slices.Compact(places), err
}
