package registry

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"unicode"

	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/http/input"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/catalog"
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

// contextNamed returns the context that a part of a path names, with or without its delimiters.
func contextNamed(text string) string { return "." + strings.Trim(text, ":.") }

// inContext serves the paths below /contexts/NAME, which are the same as those without it.
func (r *Registry) inContext(w http.ResponseWriter, q *http.Request) {
	name := contextNamed(q.PathValue("context"))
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
		return "", fail(invalidSubject, "invalid subject: got %.100q, want at most %d bytes, and no control characters", name,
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
func (q *request) authorized(to rights.SubjectRule) (string, error) {
	subject, err := q.subject()
	if err != nil {
		return "", err
	}
	if to == rights.ReadSubject {
		q.reads = &subject
	}
	return subject, q.need(to, subject)
}

// body reads the request's JSON into v. A member that it does not know causes a warning, as newer clients send more.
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
		err = input.DecodeLeniently(q.writer.Header(), text, v)
	}
	if err != nil {
		return fail(http.StatusBadRequest, "the body is not the JSON object that it should be: %v", err)
	}
	return nil
}

// versionNumber returns the version that the path names, which may be catalog.Latest.
func (q *request) versionNumber() (int, error) {
	text := strings.TrimSpace(q.PathValue("version"))
	if strings.EqualFold(text, "latest") {
		return catalog.Latest, nil
	}
	number, err := strconv.ParseInt(text, 10, 32)
	if err != nil || number < 1 && number != catalog.Latest {
		return 0, fail(invalidVersion, `invalid version: got %.40q, want a number from 1, or "latest"`, text)
	}
	return int(number), nil
}

// version returns the version of a subject that the path names: a number, "latest" or -1. It is nil if there is no such
// version, and deleted ones count only if the request asks for them.
func (q *request) version(c *catalog.Catalog, subject string, deleted bool) (*catalog.Version, error) {
	number, err := q.versionNumber()
	if err != nil {
		return nil, err
	}
	all := c.Versions(subject, deleted)
	switch {
	case len(all) == 0:
		return nil, noSubject(c, subject)
	case number == catalog.Latest:
		return all[len(all)-1], nil
	}
	v := c.Version(subject, number)
	if v == nil || v.Deleted && !deleted {
		return v, fail(versionNotFound, "subject %q has no version %d", subject, number)
	}
	return v, nil
}

func noSubject(c *catalog.Catalog, subject string) *Error {
	if set, _ := c.Config(subject); set.Alias != "" {
		return fail(subjectNotFound, "subject %q is an alias of %.1000q, and aliases are not supported: use that subject", subject,
			set.Alias)
	}
	return fail(subjectNotFound, "subject %q does not exist", subject)
}
