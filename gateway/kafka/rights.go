package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// Rights are checked before the handler of an API runs, so that handlers know nothing of them, and a refusal reveals
// nothing. What a client may not use is taken out of its request, and added to the answer with an error. A few handlers
// check rights themselves: Produce and Fetch, since they are the ones that must be fast, and those that describe what a
// client may see. The table in rights_table.go has all APIs; gateway/broker/rights has the rules.

// need is what an API needs of its clients.
type need struct {
	rules []*rights.Rule
	// note completes the rules, for the documentation.
	note string
	// byID is the first version in which topics can be identified by their ids, or 0. There, a client without rights learns
	// whether an id exists: the answer for one that doesn't is UNKNOWN_TOPIC_ID, as in Kafka.
	byID int16
	// check does what can be done before the handler runs. It returns false if it has answered the call. If it is nil, the
	// handler checks, or there is nothing to check.
	check func(*asker) bool
}

// asker is the client of one call.
type asker struct {
	*Server
	call   *conn.Call
	client *auth.Client
}

// checkRights runs the check of an API, which may be nil. It returns false if that has answered the call.
func (s *Server) checkRights(c *conn.Call, check func(*asker) bool) bool {
	return check == nil || s.Authority.Mode() == auth.Off || check(&asker{s, c, c.Client()})
}

// may reports whether the client may do something to a resource that it asks for.
func (a *asker) may(r *rights.Rule, name string) bool { return r.Allows(a.Authority, a.client, name) }

// sees reports whether a resource that the client did not name belongs in the answer.
func (a *asker) sees(f rights.Filter, name string) bool { return f.Shows(a.Authority, a.client, name) }

// checks adapts a check to the type of its request.
func checks[Q kmsg.Request](f func(*asker, Q) bool) func(*asker) bool {
	return func(a *asker) bool { return f(a, a.call.Request.(Q)) }
}

// withhold takes the elements that a client may not use out of a list, and returns them.
func withhold[T any](list *[]T, allowed func(*T) bool) (refused []T) {
	all := *list
	kept := all[:0]
	for i := range all {
		if allowed(&all[i]) {
			kept = append(kept, all[i])
		} else {
			refused = append(refused, all[i])
		}
	}
	*list = kept
	return refused
}

// denial is the error of one element of a request.
type denial struct {
	code    int16
	message *string
}

// withholdDenied is withhold for elements that can be denied for different reasons.
func withholdDenied[T any](list *[]T, check func(*T) *denial) (refused []T, denials []*denial) {
	refused = withhold(list, func(element *T) bool {
		d := check(element)
		if d != nil {
			denials = append(denials, d)
		}
		return d == nil
	})
	return refused, denials
}

// amend has f add refusals to the answer. If nothing remains of the request, it answers at once, and returns false.
func amend[P kmsg.Response](a *asker, remains bool, f func(P)) bool {
	a.call.Amend(func(r kmsg.Response) { f(r.(P)) })
	if !remains {
		a.call.Reply(a.call.Request.ResponseKind())
	}
	return remains
}

// refuse answers the whole call with an error that set puts into the answer.
func refuse[P kmsg.Response](a *asker, err *kerr.Error, set func(P)) bool {
	a.call.Failed(err.Code)
	resp := a.call.Request.ResponseKind().(P)
	set(resp)
	a.call.Reply(resp)
	return false
}
