package rest

import (
	"encoding/json"
	"errors"
	"net/http"

	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/http/registry/serde"
)

// encoder converts the keys or the values of one request.
type encoder struct {
	q      *request
	format string
	// subject gets the schema if the request has its text. Otherwise id names it.
	subject, schema string
	id              *int
	missing         int // the code if there is neither
	// used is the id that the values have, nil if none needed it.
	used *int
	// encoded is the size of what the schema has made so far.
	encoded int
}

// maxEncodedBytes is the limit of what a schema makes of the values of one request, and likewise of its keys. Defaults can make a value
// much larger than its JSON.
const maxEncodedBytes = 32 << 20

// encodedCopies is how often such a value is in memory: by itself, in its batch, and on its way to the leader.
const encodedCopies = 3

// encode returns the bytes of a key or value. Null, and one that is missing, is Kafka's null in each format.
func (e *encoder) encode(given json.RawMessage) ([]byte, error) {
	if schemaFormats[e.format] == "" || len(given) == 0 || string(given) == "null" {
		return store(e.format, given)
	}
	if e.used == nil {
		id, err := e.find()
		if err != nil {
			return nil, err
		}
		e.used = &id
	}
	release := guard.Mark(e.q.Context())
	data, err := e.q.api.o.Schemas.Encode(e.q.Context(), e.q.client, *e.used, given)
	release()
	if mismatch := new(serde.Mismatch); errors.As(err, &mismatch) {
		return nil, fail(codeBadRecord, "%v", err)
	}
	if err != nil {
		return nil, schemaError(err)
	}
	if e.encoded += len(data); e.encoded > maxEncodedBytes {
		return nil, fail(http.StatusRequestEntityTooLarge, "with their schema the records have more than %d bytes: send them in several "+
			"requests; nothing was published", maxEncodedBytes)
	}
	return data, guard.Reserve(e.q.Context(), encodedCopies*len(data))
}

// find returns the id of the request's schema.
func (e *encoder) find() (int, error) {
	switch {
	case e.id != nil:
		return *e.id, nil
	case e.schema == "":
		return 0, fail(e.missing, "records as %s need a schema: send its text or its id with them; nothing was published", e.format)
	}
	id, err := e.q.api.o.Schemas.Register(e.q.Context(), e.q.client, e.subject,
		registry.NewSchema{Schema: e.schema, Type: schemaFormats[e.format]})
	return id, schemaError(err)
}

// schemaError returns the answer for an error of the schema registry.
func schemaError(err error) error {
	e := new(registry.Error)
	if !errors.As(err, &e) {
		return err
	}
	switch code := e.Status(); {
	case code >= http.StatusInternalServerError:
		return fail(codeRetriable, "%v", err)
	case code == http.StatusUnauthorized:
		return fail(codeNoLogin, "%v", err)
	case code == http.StatusForbidden:
		return fail(codeForbidden, "%v", err)
	}
	return fail(codeBadSchema, "%v; nothing was published", err)
}
