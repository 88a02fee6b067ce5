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
	"github.com/troupe/troupe/gateway/http/input"
)

// Fork is the body of POST /admin/topics/TOPIC/fork.
type Fork struct {
	// Topic is the name of the new topic.
	Topic string `json:"topic"`
	// Ends has the offset after the last record for each partition, in order. Without it, the new topic gets all records. A
	// partition ends earlier if the new topic would otherwise get part of a transaction.
	Ends []int64 `json:"ends,omitempty"`
	// Configs replace those of the source with the same names, or all if OnlyConfigs is set.
	Configs      map[string]string `json:"configs,omitempty"`
	OnlyConfigs  bool              `json:"only_configs,omitempty"`
	ValidateOnly bool              `json:"validate_only,omitempty"`
}

// Forked is the response to POST /admin/topics/TOPIC/fork. ID is empty if the request was only validated. Partitions
// then has only the ends of a point in the past, and is empty if the cluster has had no transactions.
type Forked struct {
	Source     string            `json:"source"`
	Topic      string            `json:"topic"`
	ID         string            `json:"id,omitempty"`
	Partitions []ForkedPartition `json:"partitions"`
	// Warnings say why the new topic may differ from what the source had at the point.
	Warnings []string `json:"warnings,omitempty"`
}

// ForkedPartition describes a partition of a forked topic. End is the offset after the last record that it shares with the
// source. The replicas on the nodes in Copying receive the records from the others.
type ForkedPartition struct {
	Partition int          `json:"partition"`
	LogStart  int64        `json:"log_start"`
	End       int64        `json:"end"`
	Copying   []msg.NodeID `json:"copying,omitempty"`
}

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
	return input.DecodeStrictly(body, into) // any member may have been meant to restrict the request
}

func (a *administration) serveFork(w http.ResponseWriter, q *http.Request) {
	a.started(func(c *admin.Client, q *http.Request) (any, error) { return a.fork(c, w, q) })(w, q)
}

func (a *administration) fork(c *admin.Client, w http.ResponseWriter, q *http.Request) (any, error) {
	source := q.PathValue("topic")
	if a.access.isStranger(q) {
		return nil, &missingRight{"READ on TOPIC " + source + " and CREATE on the new one", kerr.TopicAuthorizationFailed}
	}
	var f Fork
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
	forked, err := a.broker().AwaitFork(q.Context(), admin.ForkTopic{Source: source, Name: f.Topic, Ends: f.Ends, Configs: f.Configs,
		OnlyConfigs: f.OnlyConfigs, ValidateOnly: f.ValidateOnly})
	if err != nil {
		return nil, err
	}
	r := Forked{Source: q.PathValue("topic"), Topic: f.Topic, Partitions: []ForkedPartition{}, Warnings: forked.Warnings}
	if !f.ValidateOnly {
		r.ID = forked.ID.String()
	}
	for n, p := range forked.Partitions {
		r.Partitions = append(r.Partitions, ForkedPartition{Partition: n, LogStart: p.LogStart, End: p.End, Copying: p.Copying})
	}
	return r, nil
}
