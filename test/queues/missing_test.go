//go:build e2e

package queues

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
)

// With Kafka's defaults, the group would skip the job that waits.
func TestWorkerWithoutDescribeConfigsIsRejectedUntilItsQueueExists(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.Set("offsets.topic.num.partitions", "1"),
		cluster.Users(map[string]string{"ops": "secret", "app": "secret"}), cluster.SuperUsers("ops"))
	ops := shop{t, c, connectKafka(t, c, kgo.DialTLSConfig(c.TLSConfig()), kgo.SASL(plain.Auth{User: "ops", Pass: "secret"}.AsMechanism())),
		"jobs"}
	admin := kadm.NewClient(ops.kafka)
	_, err := admin.CreateTopic(t.Context(), 1, 1, nil, "jobs")
	must(t, err)
	_, err = admin.CreateACLs(t.Context(),
		kadm.NewACLs().Groups("jobs").Topics("jobs").Operations(kadm.OpRead).Allow("User:app").ResourcePatternType(kadm.ACLPatternLiteral))
	must(t, err)
	ops.publish(numbered(1)...)
	app, err := client.Connect(t.Context(), "kafka://"+c.Bootstrap()[0], client.WithTLS(c.TLSConfig()),
		client.WithPassword("app", "secret"))
	must(t, err)
	defer app.Close()
	work := func() (handled bool, _ error) {
		ctx, stop := context.WithTimeout(t.Context(), patience)
		defer stop()
		err := client.RunWorker(ctx, app, "jobs", []string{"jobs"}, func(context.Context, client.Job) error {
			handled = true
			stop()
			return nil
		})
		return handled, err
	}

	if _, err := work(); !errors.Is(err, client.ErrUnknownGroup) {
		t.Fatalf("without a queue: got %v, want ErrUnknownGroup", err)
	}
	must(t, ops.configure("share.auto.offset.reset", "earliest"))
	if handled, err := work(); !handled || err != nil {
		t.Errorf("with a queue: got a job: %v, and the error %v; want the job that has waited", handled, err)
	}
}
