package rest

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/due"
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
	if err := cmp.Or(q.checkNothingIgnored(), q.identify(records)); err != nil {
		return nil, err
	}
	if err := q.addConditions(&records[0]); err != nil {
		return nil, err
	}
	conditional := slices.ContainsFunc(records, func(r model.Outgoing) bool { return msg.HasCondition(r.Headers) })
	all, err := q.api.o.Broker().AwaitPublish(q.Context(), q.client, q.PathValue("topic"), records)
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

// checkNothingIgnored rejects what looks like a delay or a condition, and would have no effect.
func (q *request) checkNothingIgnored() error {
	const conditions = "a condition is one of the headers " + msg.IfKeyAbsentHeader + ", " + msg.IfKeyOffsetHeader + " and " +
		msg.IfEndOffsetHeader
	const delays = "a delay is delay_ms or deliver_at, in a record or in the query of POST /events/TOPIC"
	reject := func(kind, name, remedy string) error {
		return fail(http.StatusUnprocessableEntity, "the %s %.80s would have no effect: %s; nothing was published", kind, name, remedy)
	}
	for _, name := range slices.Sorted(maps.Keys(q.Header)) {
		if due.Resembles(name) {
			return reject("header", name, delays)
		} else if name == "If-Match" || name == "If-None-Match" && q.Header.Get(name) == "*" {
			return reject("header", name, conditions)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(q.URL.Query())) {
		switch folded := strings.TrimPrefix(strings.ToLower(strings.ReplaceAll(name, "-", "_")), "troupe_"); {
		case (name == "delay_ms" || name == "deliver_at") && strings.HasPrefix(q.URL.Path, "/events/"):
		case strings.HasPrefix(folded, "delay"), strings.HasPrefix(folded, "deliver_at"):
			return reject("parameter", name, delays)
		case strings.HasPrefix(folded, "if_"):
			return reject("parameter", name, conditions)
		}
	}
	return nil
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
