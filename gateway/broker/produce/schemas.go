package produce

import (
	"github.com/troupe/troupe/gateway/validate"
)

// checkSchemas checks the schemas of an entry's only batch, as far as this node knows them. unsure means that the schema registry has to
// be read.
func (q *Queue) checkSchemas(e *Entry) (unsure bool, err error) {
	bad, unsure := validate.CheckSchemas(e.Batches[0], q.topic, e.config, q.all.o.Schemas)
	if bad != nil {
		err = q.rejection(bad)
	}
	return unsure, err
}

func (q *Queue) awaitSchemas(e *Entry, request *validate.Request, known validate.Schemas) error {
	for _, b := range e.Batches {
		if bad := request.AwaitSchemas(b, q.topic, e.config, known); bad != nil {
			return q.rejection(bad)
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
