package adminapi

import "context"

// Deletion says whether the cluster deletes the garbage of its object store.
type Deletion struct {
	// Suspended is the reason why it does not, or empty.
	Suspended string `json:"suspended"`
}

// Deletion returns the present state.
func (c Client) Deletion(ctx context.Context) (Deletion, error) {
	return get[Deletion](ctx, c, "storage/deletion")
}

// AdoptStore resumes deletion if it is suspended, and returns the former state.
func (c Client) AdoptStore(ctx context.Context) (Deletion, error) {
	return post[Deletion](ctx, c, "storage/adopt", nil)
}
