package demo

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// Names of the queue's topics, and of its share group.
const (
	Emails      = "emails"
	DeadLetters = "dlq.emails"
	Queue       = "mailer"
)

const (
	mailers = 2
	// sendTime is what a mailer takes for an email.
	sendTime = 300 * time.Millisecond
	// Of the emails, every bounceEvery-th can never be sent, and every busyEvery-th fails at first.
	bounceEvery, busyEvery = 20, 4
)

var queueConfigs = map[string]string{
	"share.auto.offset.reset":                   "earliest",
	"share.delivery.count.limit":                "3",
	"share.retry.backoff.ms":                    "2000",
	"errors.deadletterqueue.topic.name":         DeadLetters,
	"errors.deadletterqueue.copy.record.enable": "true",
}

// runQueue produces emails, and runs the mailers, until ctx ends.
func (w *workload) runQueue(ctx context.Context, run func(func())) {
	if !w.retry(ctx, func(ctx context.Context) error {
		return kafkaclient.AlterGroupConfigs(ctx, w.shared, Queue, queueConfigs, nil)
	}) {
		return
	}
	for n := range mailers {
		run(func() { w.retry(ctx, func(ctx context.Context) error { return w.sendEmails(ctx, n+1) }) })
	}
	sent := 0
	w.repeat(ctx, saleInterval, func(ctx context.Context) error {
		to := customers[sent%len(customers)]
		sent++
		email := &kgo.Record{Topic: Emails, Key: []byte(to), Value: fmt.Appendf(nil, `{"to":"%s@example.com","receipt":%d}`, to, sent)}
		if err := produce(ctx, w.shared, email); err != nil {
			return fmt.Errorf("producing to %s: %w", Emails, err)
		}
		return nil
	})
}

// sendEmails is a member of the share group until ctx ends.
func (w *workload) sendEmails(ctx context.Context, n int) error {
	cl, err := w.connect(ctx, fmt.Sprint(Queue, "-", n), kgo.ShareGroup(Queue), kgo.ConsumeTopics(Emails), kgo.ShareMaxRecords(1),
		kgo.ShareMaxRecordsStrict())
	if err != nil {
		return err
	}
	defer cl.Close()
	for ctx.Err() == nil {
		// The client recovers from the errors of a poll by itself.
		for _, r := range cl.PollRecords(ctx, 1).Records() {
			select {
			case <-time.After(sendTime):
				r.Ack(outcomeOf(r))
			case <-ctx.Done():
			}
		}
	}
	return nil
}

func outcomeOf(r *kgo.Record) kgo.AckStatus {
	switch {
	case r.Offset%bounceEvery == 0:
		return kgo.AckReject
	case r.Offset%busyEvery == 1 && r.DeliveryCount() < 3:
		return kgo.AckRelease
	}
	return kgo.AckAccept
}
