package http

import (
	"errors"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/ops/explain"
)

func (a *administration) explainGroup(c *admin.Client, q *http.Request) (any, error) {
	story, err := explain.Group(c, a.access.authority, clientOf(q), q.PathValue("group"))
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil, &missingRight{"DESCRIBE on all topics of the group", kerr.TopicAuthorizationFailed}
	}
	return story, err
}

func (a *administration) explainTransaction(c *admin.Client, q *http.Request) (any, error) {
	return explain.DescribeTransaction(c, a.access.authority, clientOf(q), q.PathValue("id"))
}

func (a *administration) abortTransaction(c *admin.Client, q *http.Request) (any, error) {
	var started time.Time
	if given := q.URL.Query(); given.Has("started") {
		var err error
		if started, err = explain.ParseStart(given.Get("started")); err != nil {
			return nil, err
		}
	}
	return explain.AbortTransaction(c, a.access.authority, clientOf(q), q.PathValue("id"), started)
}
