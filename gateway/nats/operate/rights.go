package operate

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
)

// A request needs the rights that the same request needs in Kafka's protocol. They are checked before anything is looked up.

func (r *request) allows(op msg.ACLOperation, t msg.ACLResource, name string) bool {
	return r.api.o.Authority.Allows(r.from, op, t, name)
}

// shows reports whether something that the client did not name belongs in the answer.
func (r *request) shows(op msg.ACLOperation, t msg.ACLResource, name string) bool {
	return r.api.o.Authority.Shows(r.from, op, t, name)
}

// check returns an error if the client may not do something to a topic.
func (r *request) check(op msg.ACLOperation, topic string) error {
	if r.allows(op, msg.TopicACLResource, topic) {
		return nil
	}
	return r.refuse(topic)
}

func (r *request) refuse(topic string) error {
	return msg.Errorf(kerr.TopicAuthorizationFailed, "%s for %s: %s may not do this", r.verb, topic, r.from.Principal)
}

// checkCreate returns an error if the client may not create a topic.
func (r *request) checkCreate(topic string) error {
	if r.api.o.Authority.AllowsCreate(r.from, topic) {
		return nil
	}
	return r.refuse(topic)
}

// checkDelete returns an error if the client may not delete a topic.
func (r *request) checkDelete(topic string) error {
	if r.api.o.Authority.AllowsDelete(r.from, topic) {
		return nil
	}
	return r.refuse(topic)
}

// checkGroup returns an error if the client may not delete a group.
func (r *request) checkGroup(group string) error {
	if r.allows(msg.DeleteOperation, msg.GroupACLResource, group) {
		return nil
	}
	return msg.Errorf(kerr.GroupAuthorizationFailed, "deleting group %s: %s may not do this", group, r.from.Principal)
}

// checkTransactions answers with an error and returns false if the client may not use a transactional id.
func (r *request) checkTransactions(id string) bool {
	if r.allows(msg.WriteOperation, msg.TransactionalIDACLResource, id) {
		return true
	}
	r.fail(msg.Errorf(kerr.TransactionalIDAuthorizationFailed, "%s for %s: %s may not do this", r.verb, id, r.from.Principal))
	return false
}

// outcome collects the results for the topics of a request, in its order. T is what the request has for each topic.
type outcome[T any] struct {
	results []model.TopicResult
	// allowed are the topics that the client may change, and at their positions in results.
	allowed []T
	at      []int
}

// permit refuses the topics that the client may not change.
func permit[T any](items []T, check func(T) (topic string, err error)) *outcome[T] {
	o := &outcome[T]{results: make([]model.TopicResult, len(items))}
	for i, item := range items {
		topic, err := check(item)
		o.results[i] = model.TopicResult{Name: topic, Error: model.ErrorOf(err)}
		if err == nil {
			o.allowed, o.at = append(o.allowed, item), append(o.at, i)
		}
	}
	return o
}
