package console

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/kafka/inprocess"
)

func TestErrorsOfTheKafkaClientAreReworded(t *testing.T) {
	const silent = "Another node stopped responding during this request. Try again in a moment."
	shards := func(err error) error {
		return &kadm.ShardErrors{Name: "DescribeGroups", Errs: []kadm.ShardError{{Err: err}}}
	}
	for _, c := range []struct {
		err        error
		want, code string
	}{
		{shards(kerr.CoordinatorNotAvailable), "The coordinator is not available.", "COORDINATOR_NOT_AVAILABLE"},
		{fmt.Errorf("listing: %w", shards(kerr.NotCoordinator)), "listing: " + kerr.NotCoordinator.Description, "NOT_COORDINATOR"},
		{msg.Errorf(kerr.RequestTimedOut, "reading orders: too slow"), "reading orders: too slow", "REQUEST_TIMED_OUT"},
		{shards(inprocess.UnreachableError{Node: 2}), "This request needs node 2, which does not respond. Try again in a moment.", ""},
		{shards(context.DeadlineExceeded), silent, ""},
		{fmt.Errorf("requesting the nodes: %w", io.EOF), silent, ""},
	} {
		want := Error{Message: c.want, Code: c.code, status: http.StatusServiceUnavailable}
		if got := requestError(c.err, &auth.Client{}); *got != want {
			t.Errorf("%v: got %+v, want %+v", c.err, *got, want)
		}
	}
}
