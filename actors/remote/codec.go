package remote

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// request is a message that can be sent to another node. It is answered through msg.Completion.
type request interface {
	msg.Request
	Slot() *msg.Completion
}

// codec describes how one type of request is sent to another node.
type codec struct {
	// name and version identify the format of the body. A name is never reused for another request.
	name    string
	version uint8
	// accepts reports whether the actor with that name accepts the request.
	accepts func(actor string) bool
	// newRequest returns an empty request to decode into.
	newRequest func() request
	// encode returns the body of a request, and decode reads it. They are JSON, unless withBody has replaced them.
	encode func(request) ([]byte, error)
	decode func(body []byte, into request) error
	// answer builds the answer to send back from the request's answer fields. setAnswer decodes an answer into the
	// original request; on an error it leaves the request unchanged.
	answer    func(request) any
	setAnswer func(q request, answer []byte) error
}

// newCodec describes the request type M with the answer type A.
func newCodec[M, A any, P interface {
	*M
	request
}](name string, version uint8, accepts func(string) bool, answer func(P) A, setAnswer func(P, A) error) codec {
	return codec{
		name: name, version: version, accepts: accepts,
		newRequest: func() request { return P(new(M)) },
		encode:     func(q request) ([]byte, error) { return json.Marshal(q) },
		decode:     func(body []byte, into request) error { return json.Unmarshal(body, into) },
		answer:     func(q request) any { return answer(q.(P)) },
		setAnswer: func(q request, data []byte) error {
			var a A
			if err := json.Unmarshal(data, &a); err != nil {
				return err
			}
			return setAnswer(q.(P), a)
		},
	}
}

// withBody replaces the format of the body, for requests that are sent so often that JSON would cost too much.
func withBody[P request](k codec, encode func(P) []byte, decode func([]byte, P) error) codec {
	k.encode = func(q request) ([]byte, error) { return encode(q.(P)), nil }
	k.decode = func(body []byte, into request) error { return decode(body, into.(P)) }
	return k
}

// noAnswer is the answer to a request that has no result but its error.
type noAnswer struct{}

// newEmptyCodec describes the request type M, whose answer has no fields.
func newEmptyCodec[M any, P interface {
	*M
	request
}](name string, version uint8, accepts func(string) bool) codec {
	return newCodec[M, noAnswer, P](name, version, accepts, func(P) noAnswer { return noAnswer{} }, func(P, noAnswer) error { return nil })
}

// setEach copies the answers of a request with several items into those items.
func setEach[I, A any](items []I, answers []A, set func(I, A)) error {
	if len(items) != len(answers) {
		return fmt.Errorf("%d items were requested and %d returned", len(items), len(answers))
	}
	for i, item := range items {
		set(item, answers[i])
	}
	return nil
}

// toController and toPartition report whether an actor is a controller or a partition.
func toController(actor string) bool { return actor == msg.ControllerName }
func toPartition(actor string) bool  { return msg.NamesPartition(actor) }

// codecs lists all requests that can be sent to another node.
func codecs() []codec {
	return slices.Concat(topicRequests(), clusterRequests(), groupRequests(), transactionRequests(), securityRequests(),
		insideRequests(), shareRequests(), placementRequests(), pointRequests(), restoreRequests())
}

// registry finds the description of a request by its Go type or by its name.
type registry struct {
	byType map[reflect.Type]*codec
	byName map[string]*codec
}

func newRegistry(all []codec) registry {
	r := registry{byType: map[reflect.Type]*codec{}, byName: map[string]*codec{}}
	for i := range all {
		p := &all[i]
		r.byType[reflect.TypeOf(p.newRequest())], r.byName[p.name] = p, p
	}
	return r
}

// forMessage returns m as a request with its description, or nil if m can't be sent to another node.
func (r registry) forMessage(m msg.Message) (request, *codec) {
	kind := r.byType[reflect.TypeOf(m)]
	if kind == nil {
		return nil, nil
	}
	return m.(request), kind
}

// decodeRequest decodes the request in a frame. The error, if any, is to be sent back as the answer.
func (r registry) decodeRequest(in frame) (*codec, request, error) {
	kind := r.byName[in.name]
	if kind == nil || kind.version != in.version {
		return nil, nil, msg.Unsupportedf("a request %.40q of version %d is not known here; bring all nodes to one release", in.name,
			in.version)
	}
	if !kind.accepts(in.actor) {
		return nil, nil, msg.Malformedf("actor %.80q takes no %s", in.actor, kind.name)
	}
	q := kind.newRequest()
	if err := kind.decode(in.body, q); err != nil {
		return nil, nil, msg.Malformedf("a %s can't be read: %v", kind.name, err)
	}
	if hasNilElements(q) {
		return nil, nil, msg.Malformedf("a %s has an item that is null", kind.name)
	}
	return kind, q, nil
}

// hasNilElements reports whether a list in q has a nil element. Actors don't expect one, and no sender encodes one.
func hasNilElements(q request) bool {
	fields := reflect.ValueOf(q).Elem()
	for i := range fields.NumField() {
		list := fields.Field(i)
		if list.Kind() != reflect.Slice || list.Type().Elem().Kind() != reflect.Pointer {
			continue
		}
		for j := range list.Len() {
			if list.Index(j).IsNil() {
				return true
			}
		}
	}
	return false
}
