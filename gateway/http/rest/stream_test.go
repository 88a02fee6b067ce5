package rest

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
)

// noLeaders is a directory in which no partition has a leader.
type noLeaders struct{}

func (noLeaders) Partition(msg.TopicPartition) (msg.Partition, bool) { return nil, false }
func (noLeaders) Leadership(msg.TopicPartition) (msg.Leadership, bool) {
	return msg.Leadership{}, false
}

func TestStreamNamesThePartitionThatItWaitsForAndEndsWithItsTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var image atomic.Pointer[metadata.Image]
		image.Store(imageWithTopic(t, msg.TopicID{2}))
		b := broker.New(broker.Options{Node: 2, Image: image.Load, Directory: noLeaders{}, Clock: clock.System()})
		a := New(Options{Clock: clock.System(), Broker: func() *broker.Broker { return b },
			Client: func(*http.Request) *auth.Client { return &auth.Client{Principal: auth.Anonymous} }})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		w, q := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "GET", "/events/t?after=7", nil)
		q.Header.Set("Accept", typeStream)
		recreated := imageWithTopic(t, msg.TopicID{3})
		time.AfterFunc(openTimeout+time.Second, func() { image.Store(recreated) })
		a.ServeHTTP(w, q)
		const want = "id: 7\n\n: waiting for partition 0: reading partition 0 of t: it has no leader at the moment; try again\n\n" +
			"id: 0\nevent: failure\ndata: {\"error_code\":40401,"
		if got := w.Body.String(); w.Code != http.StatusOK || !strings.HasPrefix(got, want) {
			t.Errorf("got %d %q, want 200 %q", w.Code, got, want)
		}
	})
}
