package rest

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/budget"
)

// imageWithTopic returns metadata with the topic t, which has one partition.
func imageWithTopic(t *testing.T, id msg.TopicID) *metadata.Image {
	return metadatatest.New(t).Topic("t", id, 1).Image()
}

func TestDescriptionsWaitForMemory(t *testing.T) {
	image := imageWithTopic(t, msg.TopicID{2})
	b := broker.New(broker.Options{Image: func() *metadata.Image { return image }, Clock: clock.System()})
	a := New(Options{Clock: clock.System(), Broker: func() *broker.Broker { return b },
		Client: func(*http.Request) *auth.Client { return &auth.Client{Principal: auth.Anonymous} }})
	memory := budget.New(1 << 30)
	share, overdraft, own := memory.For(auth.Anonymous), memory.For(auth.Anonymous), memory.For(auth.Anonymous)
	share.Grow(nil, 1<<29)
	overdraft.Grow(nil, 1<<30)
	for n := 1 << 20; n > 0; { // light requests have memory of their own
		if light := memory.For(auth.Anonymous); !light.GrowAtOnce(n) {
			n /= 2
		}
	}
	ctx, cancel := context.WithCancel(budget.NewContext(t.Context(), &own))
	cancel()
	for _, path := range []string{"/topics", "/topics/t", "/topics/t/partitions", "/topics/t/partitions/0"} {
		w := httptest.NewRecorder()
		if a.ServeHTTP(w, httptest.NewRequestWithContext(ctx, "GET", path, nil)); !strings.Contains(w.Body.String(), "bytes of memory") {
			t.Errorf("%s: got %d %s, want that it has waited for memory", path, w.Code, w.Body)
		}
	}
}
