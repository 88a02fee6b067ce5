package rest

import (
	"cmp"
	"maps"
	"net/http"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/wal/record"
)

// codeConflict is the error code for a condition that does not hold.
const codeConflict = 40910

var (
	ifEndOffset = parameter{Name: msg.IfEndOffsetHeader, In: "header", Schema: aNumber,
		Description: "append only if the partition ends at this offset"}
	ifKeyOffset = parameter{Name: msg.IfKeyOffsetHeader, In: "header", Schema: schema{"type": "integer", "minimum": msg.Absent},
		Description: "append only if the latest record with the first record's key has this offset"}
	ifKeyAbsent = parameter{Name: msg.IfKeyAbsentHeader, In: "header", Schema: aText,
		Description: "true: append only if the first record's key has no value"}
)

// publish publishes the records of a request, of which there is at least one, with the id and the conditions in its headers. Records with
// a condition succeed or fail together, so their error is the request's.
func (q *request) publish(records []model.Outgoing) ([]model.Published, error) {
	if err := cmp.Or(q.checkNothingIgnored(records), q.identify(records)); err != nil {
		return nil, err
	}
	if err := q.addConditions(&records[0]); err != nil {
		return nil, err
	}
	conditional := slices.ContainsFunc(records, func(r model.Outgoing) bool { return msg.HasCondition(r.Headers) })
	all, err := q.api.o.Broker().AwaitPublish(q.Context(), q.client, q.PathValue("topic"), records)
	q.countPublished(all)
	if err != nil || !conditional {
		return all, err
	}
	for i := range all {
		if all[i].Err != nil {
			return nil, all[i].Err
		}
	}
	return all, nil
}

// addConditions gives a record the conditions in the request's headers.
func (q *request) addConditions(to *model.Outgoing) error {
	for _, name := range slices.Sorted(maps.Keys(q.Header)) {
		if !msg.IsCondition(name) {
			continue
		}
		for _, value := range q.Header[name] {
			h := record.Header{Key: name, Value: []byte(value)}
			if _, err := msg.ParseCondition(h); err != nil {
				return fail(http.StatusUnprocessableEntity, "%v; nothing was published", err)
			}
			to.Headers = append(to.Headers, h)
		}
	}
	return nil
}
