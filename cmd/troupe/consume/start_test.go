package consume

import (
	"errors"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// A strict client returns the error where the command's would warn.
func TestConsumeStartsAtTheNearestOffsetWithoutAWarning(t *testing.T) {
	ctx, cl := t.Context(), client.NewMemory().Connect()
	defer cl.Close()
	err := cl.Admin().CreateTopic(ctx, "orders", client.TopicConfig{Partitions: 1})
	for _, value := range []string{"a", "b", "c", "d"} {
		_, failed := cl.Publisher().Publish(ctx, client.Message{Topic: "orders", Value: []byte(value)})
		err = errors.Join(err, failed)
	}
	err = errors.Join(err, client.DeleteMessages(ctx, cl, map[client.TopicPartition]int64{{Topic: "orders"}: 2}))
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{"1": "cd", "3": "d", "9": "", "-1": "d", "-3": "cd", "-9": "cd"} {
		from, invalid := parseConsumeStart(text, time.Now())
		start, err := from.resolve(ctx, cl, "orders", nil)
		got, failed := "", errors.Join(invalid, err)
		for m, err := range cl.Consumer("orders", client.From(start), client.UntilEnd()).Messages(ctx) {
			got, failed = got+string(m.Value), errors.Join(failed, err)
		}
		if got != want || failed != nil {
			t.Errorf("--from %s: got %q, %v, want %q", text, got, failed, want)
		}
	}
}
