package sdk

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/client"
)

func aMemberWithoutACommonAssignorGetsTheRemedy(t *testing.T, w *world) {
	if !w.isKafka() {
		t.Skip("only the members of Kafka's classic protocol have to agree on an assignor")
	}
	t.Parallel()
	c := w.connect()
	topic := w.topic(c, 1)
	w.awaitPartitions(w.join(c, topic, []string{topic}, client.Copartitioned()), 1)
	err := c.Group(topic, []string{topic}).Run(w.ctx(), func(context.Context, client.Message) error { return nil })
	if !errors.Is(err, kerr.InconsistentGroupProtocol) {
		t.Fatalf("got %v, want INCONSISTENT_GROUP_PROTOCOL", err)
	}
	for _, want := range []string{topic, "another group", "partition.assignment.strategy", "Copartitioned"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("got %q, want it to name %q", err, want)
		}
	}
}
