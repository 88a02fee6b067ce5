package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestAddingPartitionsWarnsOfTheTopicsGroups(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want("", "topic create other", "created")
	test.want("", "group reset elsewhere --topic other --to 0 --execute")
	test.want("", "queue create jobs", "dlq.jobs")
	for _, line := range []string{"topic alter orders -p 2", "topic alter jobs -p 50", "topic alter other --set retention.ms=1h"} {
		if got := runShell(t, test.env, "", shellFields(line)...); !strings.Contains(got, "altered") || strings.Contains(got, "latest") {
			t.Errorf("troupe %s: got %q, want no warning of groups", line, got)
		}
	}
	commitFor(t, test.ctx, test.admin, "has\x1bstopped")
	test.connect(kgo.ConsumerGroup("uncommitted"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	test.eventually("group describe uncommitted", "orders 1")
	test.want("", "topic alter orders -p 3", "altered", "auto.offset.reset=latest", "The groups of orders: ", "stopped', uncommitted")
	if got := runShell(t, test.env, "", "topic", "alter", "orders", "-p", "4"); strings.Contains(got, "\x1b") ||
		strings.Contains(got, "elsewhere") || strings.Contains(got, "could not") {
		t.Errorf("got %q, want only the topic's two groups, without control characters", got)
	}
}
