package http

import (
	"net/http"

	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/ops/top"
)

func showTop(c *admin.Client, q *http.Request) (any, error) {
	return top.Gather(q.Context(), c, q.URL.Query())
}

// userAgent returns as much of the header as consumers may keep. It is copied once for a connection, whose requests don't overlap.
func userAgent(q *http.Request) string {
	c, ok := q.Context().Value(connKey{}).(*boundConn)
	if !ok {
		return ""
	}
	if agent := activity.Cut(q.UserAgent()); agent != c.agent {
		c.agent = activity.Clip(agent)
	}
	return c.agent
}

// usageOf returns what counts for the connection of a request, or nil.
func usageOf(q *http.Request) *activity.Connection {
	if c, ok := q.Context().Value(connKey{}).(*boundConn); ok {
		return &c.usage
	}
	return nil
}

// counted counts the requests to an API for applications. Probes, scrapes and operators are not listed as clients.
func (o *Options) counted(api http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if c, ok := q.Context().Value(connKey{}).(*boundConn); ok {
			c.usage.Use(o.Activity, activity.HTTPClient(clientOf(q))).Add(activity.Requests, 1)
			defer func() { c.usage.Counters().Add(activity.BytesIn, int(c.uncounted.Swap(0))) }()
		}
		api.ServeHTTP(w, q)
	})
}
