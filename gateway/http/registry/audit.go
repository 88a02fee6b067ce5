package registry

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/wal/record"
)

// audit logs what the records of a change do. Producers register their schemas at every start, which writes none, and so has no line.
func (w *work) audit(records []record.Record, err error) {
	if interrupted(err) {
		err = kerr.RequestTimedOut
	} else if err != nil {
		err = kerr.InvalidRequest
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
		w.registry.o.Audit.Wait()
	}
}
