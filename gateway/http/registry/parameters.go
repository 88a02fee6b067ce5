package registry

import (
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/gateway/http/input"
)

// warn adds a Warning header to the response. It is for input that has no effect, and that clients of other registries may send.
func (q *request) warn(format string, args ...any) { input.Warn(q.writer.Header(), format, args...) }

// readQuery parses the parameters, and warns about those that are not among the route's. Unlike input.CheckQuery, it rejects no
// misspelling: Confluent's registry ignores them, so clients that have one work there.
func (q *request) readQuery(known []string) {
	var err error
	if q.query, err = url.ParseQuery(q.URL.RawQuery); err != nil {
		q.warn("ignored a part of the query: %.100v", err)
	}
	for _, name := range slices.Sorted(maps.Keys(q.query)) {
		values := q.query[name]
		switch want := expectation(name, values[0]); {
		case !slices.Contains(known, name):
			q.warn("ignored the parameter %.40s, which has no effect here", name)
		case want != "":
			q.warn("ignored the parameter %s: got %.40q, want %s", name, values[0], want)
		case len(values) > 1 && name != "key" && name != "value":
			q.warn("ignored all values of the parameter %s but the first", name)
		}
	}
}

// expectation returns what the value of a parameter must be, or "" if it is valid.
func expectation(name, value string) string {
	switch name {
	case "subject", "subjectPrefix", "contextPrefix", "ruleType", "key", "value", "format":
	case "referenceFormat":
		if value != "qualified" {
			return "qualified"
		}
	case "offset", "limit":
		if n, err := strconv.Atoi(value); err != nil || n < 0 && name == "offset" {
			return "a number from 0 on"
		}
	default:
		if _, err := strconv.ParseBool(strings.ToLower(value)); err != nil {
			return "true or false"
		}
	}
	return ""
}

// flag reports whether a parameter is set. Clients write true, True and 1.
func (q *request) flag(name string) bool {
	v, err := strconv.ParseBool(strings.ToLower(q.query.Get(name)))
	return err == nil && v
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
