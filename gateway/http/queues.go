package http

import (
	"errors"
	"net/http"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/ops/explain"
	"github.com/troupe/troupe/gateway/ops/queues"
	"github.com/troupe/troupe/gateway/ops/redrive"
)

// maxRedriveBody limits the body of a request. It has room for the ranges of 10,000 partitions.
const maxRedriveBody = 1 << 20

func (a *administration) queueRoutes() []route {
	return []route{
		{pattern: "GET /admin/groups/{group}/queue", needs: []need{{rights.DescribeGroup, "group"}},
			note: "to see its topics, on them, too", answer: newBounded(maxAdminReads, a.started(a.describeQueue))},
		{pattern: "POST /admin/groups/{group}/redrive", needs: []need{{rights.JoinGroup, "group"}},
			note: "and on its topics and its dead-letter topic", answer: http.HandlerFunc(a.serveRedrive)},
		{pattern: "POST /admin/groups/{group}/purge", needs: []need{{rights.JoinGroup, "group"}},
			note: "and on its topics", answer: withoutBody(newBounded(maxAdminReads, a.started(a.purgeQueue)))},
	}
}

func (a *administration) describeQueue(c *admin.Client, q *http.Request) (any, error) {
	queue, err := explain.DescribeQueue(c, a.access.authority, clientOf(q), q.PathValue("group"))
	return queue, asNotFound(err)
}

func (a *administration) purgeQueue(_ *admin.Client, q *http.Request) (any, error) {
	purged, err := queues.Purge(a.redrive.Broker(), a.access.authority, clientOf(q), q.PathValue("group"))
	denied := errors.Is(err, kerr.TopicAuthorizationFailed)
	if !denied || purged.Offsets > 0 {
		change := audit.Change{Action: "purge-queue", Resource: audit.Group, Name: q.PathValue("group"), Err: err}
		a.audit.Record(clientOf(q), change.AfterSteps(purged.Offsets > 0))
	}
	if denied {
		return nil, &missingRight{"READ on the group's topics", kerr.TopicAuthorizationFailed}
	}
	return purged, asNotFound(err)
}

// asNotFound gives a missing group the status 404, which the older routes for groups don't.
func asNotFound(err error) error {
	if errors.Is(err, kerr.GroupIDNotFound) {
		return notFound{err}
	}
	return err
}

type notFound struct{ error }

func (e notFound) Unwrap() []error { return []error{e.error, kerr.ResourceNotFound} }

func (a *administration) serveRedrive(w http.ResponseWriter, q *http.Request) {
	a.started(func(_ *admin.Client, q *http.Request) (any, error) {
		var plan redrive.Plan
		if q.ContentLength != 0 {
			if err := readStrictly(w, q, maxRedriveBody, &plan); err != nil {
				return nil, msg.Errorf(kerr.InvalidRequest, "invalid body: want none, or the field next of the previous response: %v", err)
			}
		}
		progress, err := a.redrive.Send(q.Context(), clientOf(q), q.PathValue("group"), plan)
		switch denied := errors.Is(err, kerr.TopicAuthorizationFailed); {
		case denied && plan.DeadLetterTopic != "":
			return nil, &missingRight{"READ on the dead-letter topic, and WRITE on the retry topic or else on the group's topics",
				kerr.TopicAuthorizationFailed}
		case denied && plan.Republish:
			return nil, &missingRight{"READ and WRITE on the group's topics, and READ on its dead-letter topic",
				kerr.TopicAuthorizationFailed}
		case denied:
			return nil, &missingRight{"READ on the group's topics and on its dead-letter topic", kerr.TopicAuthorizationFailed}
		}
		return progress, asNotFound(err)
	})(w, q)
}
