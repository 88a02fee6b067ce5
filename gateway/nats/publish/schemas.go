package publish

import (
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

// isSuspect reports whether the topic may not accept a record because of its schema. Such a record gets a batch of its own, so that it
// neither delays nor spoils the others.
func (a *appender) isSuspect(r *record.Record) bool {
	return validate.NeedsSchemas(a.config) && validate.CheckSchema(r, a.topic, a.config, a.api.o.Schemas) != nil
}

// checkSchemas checks an append whose batches are complete. If the schema registry has to be read for that, it happens in the background,
// and the append keeps its position in the order.
func (a *appender) checkSchemas(q *pendingAppend) *validate.Refusal {
	for _, b := range q.Batches {
		bad, unsure := validate.CheckSchemas(b, a.topic, a.config, a.api.o.Schemas)
		if unsure {
			q.validating = true
			config := a.config
			a.api.background.Go(func() { a.validated(q, a.awaitSchemas(q, config, new(validate.Request), a.api.o.Schemas)) })
			return nil
		}
		if bad != nil {
			return bad
		}
	}
	return nil
}

func (a *appender) awaitSchemas(q *pendingAppend, config *msg.TopicConfig, request *validate.Request, known validate.Schemas) error {
	for _, b := range q.Batches {
		if bad := request.AwaitSchemas(b, a.topic, config, known); bad != nil {
			return refusalError(a, bad)
		}
	}
	return nil
}

// yieldingSchemas gives up its user's slot while the schema registry is read, so that a slow registry delays no other validation.
type yieldingSchemas struct {
	validate.Schemas
	slots chan struct{}
}

// Refresh implements validate.Schemas.
func (s yieldingSchemas) Refresh() error {
	<-s.slots
	defer func() { s.slots <- struct{}{} }()
	return s.Schemas.Refresh()
}
