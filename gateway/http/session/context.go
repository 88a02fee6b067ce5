package session

import (
	"context"

	"github.com/troupe/troupe/gateway/auth"
)

type contextKey struct{}

// FromContext returns the session that a request's context follows, or the zero Session if the client has not authenticated.
func FromContext(ctx context.Context) auth.Session {
	s, _ := ctx.Value(contextKey{}).(auth.Session)
	return s
}
