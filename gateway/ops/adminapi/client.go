package adminapi

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/ops/explain"
	"github.com/troupe/troupe/gateway/ops/queues"
	"github.com/troupe/troupe/gateway/ops/redrive"
)

// Client knows the route and the bodies of each request. The function is its transport: it chooses a node, authenticates, sends request
// as JSON unless that is nil, and decodes the response. Any other status than 200 is an error.
type Client func(ctx context.Context, method, path string, request, response any) error

func get[R any](ctx context.Context, c Client, path string) (response R, err error) {
	err = c(ctx, http.MethodGet, "/admin/"+path, nil, &response)
	return response, err
}

func post[R any](ctx context.Context, c Client, path string, request any) (response R, err error) {
	err = c(ctx, http.MethodPost, "/admin/"+path, request, &response)
	return response, err
}

// Nodes lists the nodes, and what was requested of them.
func (c Client) Nodes(ctx context.Context) ([]Node, error) {
	return get[[]Node](ctx, c, "nodes")
}

// ChangeNode begins a change: "drain", "undrain" or "decommission".
func (c Client) ChangeNode(ctx context.Context, id int32, change string) (Node, error) {
	return post[Node](ctx, c, fmt.Sprintf("nodes/%d/%s", id, change), nil)
}

// Balance begins to balance replicas and leaders.
func (c Client) Balance(ctx context.Context) (Balanced, error) {
	return post[Balanced](ctx, c, "balance", nil)
}

// RecoverMetadata makes the node's replica of the metadata log the only one, which may lose changes.
func (c Client) RecoverMetadata(ctx context.Context) (struct{}, error) {
	return post[struct{}](ctx, c, "metadata/recover-unsafe", nil)
}

// Partition describes a partition, which must have a leader.
func (c Client) Partition(ctx context.Context, topic string, partition int32) (Partition, error) {
	return get[Partition](ctx, c, fmt.Sprintf("partitions/%s/%d", url.PathEscape(topic), partition))
}

// RecoverPartition makes the replica on a node the only one, which may lose records.
func (c Client) RecoverPartition(ctx context.Context, topic string, partition, node int32) (Recovered, error) {
	return post[Recovered](ctx, c, fmt.Sprintf("partitions/%s/%d/recover-unsafe?node=%d", url.PathEscape(topic), partition, node), nil)
}

// Fork creates a topic that begins with the records of source.
func (c Client) Fork(ctx context.Context, source string, f Fork) (Forked, error) {
	return post[Forked](ctx, c, "topics/"+url.PathEscape(source)+"/fork", f)
}

// ExplainGroup returns the recent events of a group, and why it lags.
func (c Client) ExplainGroup(ctx context.Context, group string) (explain.GroupStory, error) {
	return get[explain.GroupStory](ctx, c, "groups/"+url.PathEscape(group)+"/why")
}

// Queue counts the records of a share group by their state.
func (c Client) Queue(ctx context.Context, group string) (explain.Queue, error) {
	return get[explain.Queue](ctx, c, "groups/"+url.PathEscape(group)+"/queue")
}

// Redrive sends the next dead letters of a group back.
func (c Client) Redrive(ctx context.Context, group string, next redrive.Plan) (redrive.Progress, error) {
	return post[redrive.Progress](ctx, c, "groups/"+url.PathEscape(group)+"/redrive", next)
}

// Purge finishes all records of a share group.
func (c Client) Purge(ctx context.Context, group string) (queues.Purged, error) {
	return post[queues.Purged](ctx, c, "groups/"+url.PathEscape(group)+"/purge", nil)
}

// ExplainTransaction returns the recent events of a transactional id, and what it waits for.
func (c Client) ExplainTransaction(ctx context.Context, id string) (explain.Transaction, error) {
	return get[explain.Transaction](ctx, c, "transactions/"+url.PathEscape(id)+"/why")
}

// AbortTransaction begins to abort the open transaction of a transactional id. Unless started is nil, it must have begun then.
func (c Client) AbortTransaction(ctx context.Context, id string, started *time.Time) (explain.Transaction, error) {
	path := "transactions/" + url.PathEscape(id) + "/abort"
	if started != nil {
		path += "?started=" + started.UTC().Format(time.RFC3339Nano)
	}
	return post[explain.Transaction](ctx, c, path, nil)
}

// Refusals lists what the ACLs have denied on the node, or would have denied.
func (c Client) Refusals(ctx context.Context) ([]auth.Refusal, error) {
	return get[[]auth.Refusal](ctx, c, "acls/refused")
}

// Links returns the status of all links into the cluster.
func (c Client) Links(ctx context.Context) ([]linkapi.Status, error) {
	return get[[]linkapi.Status](ctx, c, "links")
}

// Link returns the status of a link, which must exist.
func (c Client) Link(ctx context.Context, name string) (linkapi.Status, error) {
	return get[linkapi.Status](ctx, c, "links/"+url.PathEscape(name))
}

// ChangeLink sends one request, whose outcome may be pending.
func (c Client) ChangeLink(ctx context.Context, name string, action linkapi.Action, change linkapi.Change) (linkapi.Outcome, error) {
	path := "links/" + url.PathEscape(name) + "/" + string(action)
	if change.Application != "" {
		path += "?application=" + url.QueryEscape(change.Application)
	}
	return post[linkapi.Outcome](ctx, c, path, change)
}

// CountDelayed returns how many records of a staging topic wait for their delivery.
func (c Client) CountDelayed(ctx context.Context, staging string) (int64, error) {
	var delayed struct {
		Pending int64 `json:"pending"`
	}
	err := c(ctx, http.MethodGet, "/topics/"+url.PathEscape(staging)+"/delayed?limit=0", nil, &delayed)
	return delayed.Pending, err
}
