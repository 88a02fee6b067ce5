package adminapi

import (
	"context"
	"fmt"
	"net/url"

	"github.com/troupe/troupe/gateway/ops/top"
)

// Top returns the activity of the cluster. The first call begins the measurement.
func (c Client) Top(ctx context.Context, q top.Query) (top.Snapshot, error) {
	return get[top.Snapshot](ctx, c, fmt.Sprintf("top?sort=%s&rows=%d", url.QueryEscape(q.Sort), q.Rows))
}
