package http

import (
	"bytes"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/strictjson"
)

// maxForkBody limits the body of a request. It has room for the offsets of 10,000 partitions.
const maxForkBody = 1 << 20

// bodyExpansion bounds the bytes that are allocated to decode a byte of a body, and objectExpansion is added for each object.
const bodyExpansion, objectExpansion = 32, 512

// readStrictly decodes the body of a request. It reserves what the bytes expand to after they have arrived, so that a slow client holds
// little.
func readStrictly(w http.ResponseWriter, q *http.Request, limit int, into any) error {
	body, err := guard.ReadBody(w, q, limit, func(n int) error { return guard.Reserve(q.Context(), n) })
	if err != nil {
		return err
	}
	if err := guard.Reserve(q.Context(), bodyExpansion*len(body)+objectExpansion*bytes.Count(body, []byte("{"))); err != nil {
		return err
	}
	return strictjson.Decode(body, into) // any member may have been meant to restrict the request
}

func (a *administration) serveFork(w http.ResponseWriter, q *http.Request) {
	a.started(func(c *admin.Client, q *http.Request) (any, error) { return a.fork(c, w, q) })(w, q)
}

func (a *administration) fork(c *admin.Client, w http.ResponseWriter, q *http.Request) (any, error) {
	source := q.PathValue("topic")
	if a.access.isStranger(q) {
		return nil, &missingRight{"READ on TOPIC " + source + " and CREATE on the new one", kerr.TopicAuthorizationFailed}
	}
	var f adminapi.Fork
	if err := readStrictly(w, q, maxForkBody, &f); err != nil {
		return nil, msg.Errorf(kerr.InvalidRequest, "forking topic %s: the request's body is not the expected JSON of at most %d bytes: %v",
			source, maxForkBody, err)
	}
	if lacked := rights.LackedForFork(a.access.authority, clientOf(q), source, f.Topic); lacked != nil {
		return nil, &missingRight{strings.Join(lacked, " and "), kerr.TopicAuthorizationFailed}
	}
	if err := rights.CheckConfigs(a.access.authority, clientOf(q), c.Image(), msg.TopicResource, f.Topic, f.Configs); err != nil {
		return nil, err
	}
	original := source
	if a.access.authority.Restores(source, f.Topic) {
		original = f.Original
	}
	if original != "" && !f.SkipACLs {
		if err := a.checkEscapedDenials(c.Image(), q, original, f.Topic); err != nil {
			return nil, err
		}
	}
	forked, err := a.broker().AwaitFork(q.Context(), clientOf(q), admin.ForkTopic{Source: source, Name: f.Topic, Ends: f.Ends,
		Configs: f.Configs, OnlyConfigs: f.OnlyConfigs, AcceptLoss: f.AcceptLoss, ValidateOnly: f.ValidateOnly})
	if err != nil {
		return nil, err
	}
	r := adminapi.Forked{Source: source, Topic: f.Topic, Partitions: []adminapi.ForkedPartition{}, Warnings: forked.Warnings}
	if !f.ValidateOnly {
		r.ID = forked.ID.String()
	}
	for n, p := range forked.Partitions {
		r.Partitions = append(r.Partitions, adminapi.ForkedPartition{Partition: n, LogStart: p.LogStart, End: p.End, Copying: p.Copying})
	}
	return r, nil
}
