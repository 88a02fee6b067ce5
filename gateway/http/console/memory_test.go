package console

import (
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/budget"
)

func TestDescriptionsWaitForMemory(t *testing.T) {
	image := metadatatest.New(t).Topic("t", msg.TopicID{2}, 1).Image()
	controller := admin.New(admin.Options{Image: func() *metadata.Image { return image }, Clock: clock.System()})
	c := New(Options{Clock: clock.System(), Admin: func() *admin.Client { return controller }})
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
	hq, client := httptest.NewRequestWithContext(ctx, "GET", "/", nil), &auth.Client{Principal: auth.Anonymous}
	hq.SetPathValue("topic", "t")
	call := c.guard.Begin(httptest.NewRecorder(), hq, client)
	defer call.End()
	for _, step := range []struct {
		answer func(*request) (any, error)
		bytes  int
	}{
		{showCluster, 2 * listedBytes},
		{showTopic, topicBytes + partitionBytes},
		{listTopicGroups, topicBytes + partitionBytes},
		{func(q *request) (any, error) { return nil, q.reserveForGroups(7) }, 7 * groupBytes},
		{listGroups, 7 * groupBytes},
	} {
		_, err := step.answer(&request{Request: call.Request, console: c, call: call, client: client})
		if want := fmt.Sprintf("waited for %d bytes", step.bytes); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want that it has %s", err, want)
		}
	}
}
