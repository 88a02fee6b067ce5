package kafka

import (
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/kafka/conn"
)

// api is one Kafka API, as this server implements it.
type api struct {
	key  int16
	name string
	// min and max are the lowest and highest versions that are implemented.
	min, max int16
	// advertisedMin is the lowest version that ApiVersions lists. It differs from min only for Produce.
	advertisedMin int16
	// pipelined allows a request to begin while earlier ones of its connection are in flight.
	pipelined bool
	// inPlace decodes strings without copying them: they are valid only until the call is answered.
	inPlace bool
	// maxBytes bounds the size of a request, and maxElements the elements of its arrays (request_scan.go).
	maxBytes, maxElements int
	// layouts return the layout of each version, which is derived when it is first needed.
	layouts []func() layout
	// answerSize estimates how much memory an answer takes, if that can be much more than the request (answer_size.go);
	// else nil.
	answerSize func(*Server, kmsg.Request) int
	serve      func(*Server, *conn.Call)
	// need is what the API needs of its clients (rights_table.go).
	need need
	// otherVersions handles requests in other versions than min to max; if nil, they close the connection.
	otherVersions *conn.API
}

// apis holds the implemented APIs by API key. The init functions of the numbered files fill it; it never changes
// afterwards.
var apis [conn.MaxKeys]*api

// register sets the handler of an API for versions min to max, which ApiVersions then advertises.
func register[R kmsg.Request](min, max int16, handle func(*Server, *conn.Call, R)) *api {
	var none R
	a := &api{key: none.Key(), min: min, max: max, advertisedMin: min, name: kmsg.NameForKey(none.Key())}
	a.maxBytes, a.maxElements = maxPlainBytes, maxElements
	for version := range max + 1 {
		a.layouts = append(a.layouts, sync.OnceValue(func() layout { return layoutOf(a.key, version) }))
	}
	a.serve = func(s *Server, c *conn.Call) { handle(s, c, c.Request.(R)) }
	if apis[a.key] != nil || max > none.MaxVersion() {
		panic("API " + a.name + " is registered twice, or beyond what kmsg knows")
	}
	var known bool
	if a.need, known = needs[a.name]; !known {
		panic("API " + a.name + " is missing in the table of permissions")
	}
	apis[a.key] = a
	return a
}

// registeredAPIs lists the implemented APIs, sorted by key.
func registeredAPIs() []*api {
	return slices.DeleteFunc(slices.Clone(apis[:]), func(a *api) bool { return a == nil })
}

// bindAPIs returns the implemented APIs with handlers that run on this server.
func (s *Server) bindAPIs() *conn.Table {
	table := new(conn.Table)
	for _, a := range registeredAPIs() {
		bound := &conn.API{
			Key: a.key, Name: a.name, Min: a.min, Max: a.max, OtherVersions: a.otherVersions, Pipelined: a.pipelined,
			MaxBytes: a.maxBytes, Measure: a.measure, Decode: a.decode, Serve: func(c *conn.Call) { s.serveChecked(c, a) },
		}
		if a.answerSize != nil {
			bound.AnswerSize = func(r kmsg.Request) int { return a.answerSize(s, r) }
		}
		table[a.key] = bound
	}
	return table
}

// serveChecked serves a call if the client has the rights that it needs.
func (s *Server) serveChecked(c *conn.Call, a *api) {
	if s.checkRights(c, a.need.check) {
		a.serve(s, c)
	}
}

// decode decodes a request from what follows the client id in a frame.
func (a *api) decode(version int16, body []byte) (kmsg.Request, error) {
	req := kmsg.RequestForKey(a.key)
	req.SetVersion(version)
	if req.IsFlexible() {
		var err error
		if body, err = conn.SkipTags(body); err != nil {
			return nil, err
		}
	}
	if err := checkMainList(a.key, version, req.IsFlexible(), body); err != nil {
		return nil, err
	}
	read := req.ReadFrom
	if a.inPlace {
		read = req.(kmsg.UnsafeReadFrom).UnsafeReadFrom
	}
	if err := read(body); err != nil {
		return nil, fmt.Errorf("a %s request, version %d, of %d bytes that does not decode: %v", a.name, version, len(body), err)
	}
	return req, nil
}
