package registry

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/wal/record"
)

// audit logs what the records of a change do. Producers register their schemas at every start, which writes none, and so has no line.
// Records that were not written have none either: the request may yet succeed with others, and auditFailure logs it if it does not.
func (w *work) audit(records []record.Record, err error) {
	if errors.As(err, new(unknownOutcome)) {
		err = kerr.RequestTimedOut
	} else if err != nil {
		return
	}
	var changes []audit.Change
	for _, r := range records {
		e, ok := catalog.EffectOf(r)
		if !ok {
			continue
		}
		last := len(changes) - 1
		if last < 0 || changes[last].Action != e.Action || changes[last].Name != e.Subject {
			last, changes = last+1, append(changes, audit.Change{Action: e.Action, Resource: audit.Subject, Name: e.Subject, Err: err})
		}
		for _, detail := range e.Details {
			changes[last] = changes[last].With("%s", detail)
		}
	}
	for _, c := range changes {
		w.registry.o.Audit.Record(w.client, c)
	}
	if len(changes) > 0 {
		w.audited = true
		w.registry.o.Audit.Wait()
	}
}

// actions has the action of each route that changes something. A request that fails has no records to tell it.
var actions = map[string]string{
	"POST /subjects/{subject}/versions":             "register-schema",
	"DELETE /subjects/{subject}/versions/{version}": "delete-schema",
	"DELETE /subjects/{subject}":                    "delete-subject",
	"PUT /config":                                   "set-subject-config",
	"PUT /config/{subject}":                         "set-subject-config",
	"DELETE /config":                                "delete-subject-config",
	"DELETE /config/{subject}":                      "delete-subject-config",
	"PUT /mode":                                     "set-subject-mode",
	"PUT /mode/{subject}":                           "set-subject-mode",
	"DELETE /mode":                                  "delete-subject-mode",
	"DELETE /mode/{subject}":                        "delete-subject-mode",
}

// auditFailure logs a request for a change that has ended with an error, unless it was denied or has its lines already.
func (q *request) auditFailure(err error) {
	action, e := actions[q.Pattern], errorOf(err)
	subject, invalid := q.subject()
	if action == "" || invalid != nil || e.Forbids() || q.audited {
		return
	}
	c := audit.Change{Action: action, Resource: audit.Subject, Name: subject, Err: kerr.InvalidRequest}
	q.registry.o.Audit.Record(q.client, c.With("error_code=%d", e.Code))
	q.registry.o.Audit.Wait()
}
