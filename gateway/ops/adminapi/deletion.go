package adminapi

import (
	"context"
	"net/url"
)

// Deletion says whether the cluster deletes the garbage of its object store.
type Deletion struct {
	// Suspended is the reason why it does not, or empty.
	Suspended string `json:"suspended"`
	// Shortened are the topics of a restored cluster that have records beyond their retention, which applies after the adoption. Unchecked
	// are those of which that is unknown. Only CheckDeletion and AdoptStore return them.
	Shortened []string `json:"shortened,omitempty"`
	Unchecked []string `json:"unchecked,omitempty"`
}

// Deletion returns the present state.
func (c Client) Deletion(ctx context.Context) (Deletion, error) {
	return get[Deletion](ctx, c, "storage/deletion")
}

// CheckDeletion is Deletion after a look at the store, which may have a claim that the cluster has yet to notice.
func (c Client) CheckDeletion(ctx context.Context) (Deletion, error) {
	return get[Deletion](ctx, c, "storage/deletion?check")
}

// AdoptStore resumes deletion if it is suspended, and returns the former state. If a reason is given, it fails unless that is the
// present one.
func (c Client) AdoptStore(ctx context.Context, reason string) (Deletion, error) {
	return post[Deletion](ctx, c, "storage/adopt?reason="+url.QueryEscape(reason), nil)
}
