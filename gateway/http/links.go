package http

import (
	"net/http"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/redact"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// maxLinkBody limits the body of a request that changes a link. It has room for 10,000 topics.
const maxLinkBody = 2 << 20

// linkManager returns nil while the node is starting, or if it has none.
func (o *Options) linkManager() linkapi.Manager {
	if o.Links == nil {
		return nil
	}
	return o.Links()
}

var errLinksStarting = msg.Errorf(kerr.NotController, "the node is starting; try again")

func (a *administration) listLinks(_ *admin.Client, q *http.Request) (any, error) {
	links := a.links()
	if links == nil {
		return nil, errLinksStarting
	}
	return links.List(q.Context()), nil
}

func (a *administration) describeLink(_ *admin.Client, q *http.Request) (any, error) {
	links := a.links()
	if links == nil {
		return nil, errLinksStarting
	}
	return links.Status(q.Context(), q.PathValue("link"))
}

func (a *administration) changeLink(w http.ResponseWriter, q *http.Request) {
	a.started(func(_ *admin.Client, q *http.Request) (any, error) {
		links := a.links()
		if links == nil {
			return nil, errLinksStarting
		}
		var change linkapi.Change
		if err := readStrictly(w, q, maxLinkBody, &change); err != nil {
			return nil, msg.Errorf(kerr.InvalidRequest,
				"changing a link: the request's body is not the expected JSON of at most %d bytes: %v", maxLinkBody, err)
		}
		change.Application = q.URL.Query().Get("application")
		outcome, err := links.Change(q.Context(), q.PathValue("link"), linkapi.Action(q.PathValue("action")), &change)
		if !change.DryRun && (outcome == nil || !outcome.OnlyWaited) {
			a.audit.Record(clientOf(q), describeLinkChange(q, &change, outcome, err))
		}
		return outcome, err
	})(w, q)
}

// describeLinkChange leaves out the credentials.
func describeLinkChange(q *http.Request, change *linkapi.Change, outcome *linkapi.Outcome, err error) audit.Change {
	c := audit.Change{Action: "change-link", Resource: audit.Link, Name: q.PathValue("link"), Err: err}
	c = c.With("step=%s", q.PathValue("action")).AfterSteps(outcome != nil)
	if outcome != nil && outcome.Pending != "" {
		c = c.With("pending")
	}
	if change.Application != "" {
		c = c.With("application=%s", change.Application)
	}
	topics := change.Topics
	if change.Settings != nil {
		c, topics = c.With("source=%s", redact.URLs(change.Settings.Bootstrap)), change.Settings.Topics
	}
	if change.Handover != nil {
		topics = nil
		for _, p := range change.Handover.Topics {
			topics = append(topics, p.Topic)
		}
	}
	for _, topic := range topics {
		c = c.With("topic=%s", topic)
	}
	return c
}
