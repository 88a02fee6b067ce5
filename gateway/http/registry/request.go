package registry

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"unicode"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/http/registry/catalog"
	"github.com/troupe/troupe/gateway/http/registry/schema"
)

const (
	// maxBodyBytes is the limit of a request's body, and so of a schema.
	maxBodyBytes = 1 << 20
	// maxSubjectBytes is the limit of a subject's name.
	maxSubjectBytes = 1000
)

// request is a request with what its handler needs.
type request struct {
	*http.Request
	*work
	writer  http.ResponseWriter
	context string // of the path, or catalog.DefaultContext
	// reads is the subject that the request was authorized to read, or nil.
	reads *string
	query url.Values
	// received and sent are the sizes of the bodies.
	received, sent int
}

type contextKey struct{}

func contextOf(q *http.Request) string {
	if c, ok := q.Context().Value(contextKey{}).(string); ok {
		return c
	}
	return catalog.DefaultContext
}

// inContext serves the paths below /contexts/NAME, which are the same as those without it.
func (r *Registry) inContext(w http.ResponseWriter, q *http.Request) {
	name := "." + strings.Trim(q.PathValue("context"), ":.")
	_, rest, _ := strings.Cut(strings.TrimPrefix(q.URL.EscapedPath(), "/contexts/"), "/")
	if strings.HasPrefix(rest, "contexts") {
		reply(w, fail(http.StatusNotFound, "a context has no contexts"))
		return
	}
	r.ServeHTTP(w, withPath(q.WithContext(context.WithValue(q.Context(), contextKey{}, name)), "/"+rest))
}

// subject returns the subject that the path names, or "" if it names none.
func (q *request) subject() (string, error) {
	name := q.PathValue("subject")
	if len(name) > maxSubjectBytes || strings.ContainsFunc(name, unicode.IsControl) {
		return "", fail(invalidSubject, "the subject %.100q is not valid: it has at most %d bytes, and no control characters", name,
			maxSubjectBytes)
	}
	if name == "" {
		if q.context == catalog.DefaultContext {
			return "", nil
		}
		return ":" + q.context + ":", nil
	}
	return catalog.InContext(q.context, name), nil
}

// authorized returns the subject that the path names, if the client has a permission for it.
func (q *request) authorized(op msg.ACLOperation) (string, error) {
	subject, err := q.subject()
	if err != nil {
		return "", err
	}
	if op == msg.ReadOperation {
		q.reads = &subject
	}
	return subject, q.need(op, subject)
}

// flag reports whether a parameter is set. Clients write true, True and 1.
func (q *request) flag(name string) bool {
	v, err := strconv.ParseBool(strings.ToLower(q.query.Get(name)))
	return err == nil && v
}

// body reads the request's JSON into v. Members that it does not know are ignored, as newer clients send more.
func (q *request) body(v any) error {
	text, err := guard.ReadBody(q.writer, q.Request, maxBodyBytes, q.memory.Charge)
	q.received = len(text)
	switch {
	case errors.As(err, new(*guard.TooLarge)):
		return fail(http.StatusRequestEntityTooLarge, "the request has more than %d bytes, the limit of a schema", maxBodyBytes)
	case errors.As(err, new(*Error)), errors.Is(err, schema.ErrTooExpensive):
		return err
	case err == nil:
		// This lasts: it covers v, and the record that is made of it.
		shape := schema.ShapeOf(text)
		if err := q.memory.Charge(8*shape.Bytes + 120*shape.Values); err != nil {
			return err
		}
		err = json.NewDecoder(bytes.NewReader(text)).Decode(v)
	}
	if err != nil {
		return fail(http.StatusBadRequest, "the body is not the JSON object that it should be: %v", err)
	}
	return nil
}

// page returns the part of a list that the parameters offset and limit select. A limit below 0 is none.
func page[T any](q url.Values, all []T) []T {
	if offset, err := strconv.Atoi(q.Get("offset")); err == nil && offset > 0 {
		all = all[min(offset, len(all)):]
	}
	if limit, err := strconv.Atoi(q.Get("limit")); err == nil && limit >= 0 {
		all = all[:min(limit, len(all))]
	}
	return append([]T{}, all...)
}

// version returns the version of a subject that the path names: a number, "latest" or -1. It is nil if there is no such
// version, and deleted ones count only if the request asks for them.
func (q *request) version(c *catalog.Catalog, subject string, deleted bool) (*catalog.Version, error) {
	text := q.PathValue("version")
	number, err := strconv.ParseInt(text, 10, 32)
	if text == "latest" {
		number, err = -1, nil
	}
	if err != nil || number == 0 || number < -1 {
		return nil, fail(invalidVersion, `the version %.40q is not valid: it is a number from 1 on, or "latest"`, text)
	}
	all := c.Versions(subject, deleted)
	switch {
	case len(all) == 0:
		return nil, noSubject(subject)
	case number == -1:
		return all[len(all)-1], nil
	}
	v := c.Version(subject, int(number))
	if v == nil || v.Deleted && !deleted {
		return v, fail(versionNotFound, "subject %q has no version %d", subject, number)
	}
	return v, nil
}

func noSubject(subject string) *Error {
	return fail(subjectNotFound, "subject %q does not exist", subject)
}
