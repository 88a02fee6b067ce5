package client

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A fetch can return messages of one partition, and the error of another. While the application handles them, nothing is retried.
func TestBoundedReadOutlastsFailuresAroundASlowApplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := configure(nil)
		r := &kafkaBoundedReader{topicRead: &topicRead{cfg: &cfg}, steps: make(chan readStep, 1),
			open: []*boundedPartition{{end: 10, leader: 1, node: 1}}, fetching: map[int32]bool{1: true}}
		for i := range 2 {
			r.steps <- func(context.Context) ([]Message, error) {
				return make([]Message, 1), r.noteFailure(wrapError("reading", kerr.NotLeaderForPartition), 0)
			}
			if _, err := r.poll(t.Context()); err != nil {
				t.Fatalf("poll %d: got %v, want no error", i, err)
			}
			time.Sleep(2 * cfg.timeout)
		}
	})
}

func TestCachedRouteExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		route := new(kafkaRoute)
		routes := kafkaRoutes{byTopic: map[string]*kafkaRoute{"orders": route}, expires: time.Now().Add(topicMaxAge)}
		if got := routes.cached("orders"); got != route {
			t.Errorf("got %v at once, want the route", got)
		}
		time.Sleep(topicMaxAge + time.Second)
		if got := routes.cached("orders"); got != nil {
			t.Errorf("got %v after %v, want none", got, topicMaxAge)
		}
	})
}
