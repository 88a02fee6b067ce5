package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestDescribeShowsWhatAUserWithFewPermissionsMaySee(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want("x\n", "produce hidden", "produced 1 record")
	member := test.connect(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders", "hidden"), kgo.DisableAutoCommit())
	if err := member.PollFetches(test.ctx).Err(); err != nil {
		t.Fatal(err)
	}
	test.want("", "acl mode record", "record")
	for _, acl := range []string{"read --topic orders --group billing", "alter --cluster"} {
		test.want("", "acl add * "+acl, "PERMISSION")
	}
	test.want("", "acl mode on --force", "on")
	test.want("", "acl add * describe --deny --cluster", "PERMISSION")
	for line, want := range map[string]string{
		"topic describe orders": "  -\n! warning: the configs of orders are not shown", "partition describe orders": "leader",
		"group describe billing": "lag -,",
		"txn list":               "! there are no transactional ids to list, or none that you have permission to see",
	} {
		if got := runShell(t, test.env, "", strings.Fields(line)...); !strings.Contains(got, want) || strings.Contains(got, "\nexit ") {
			t.Errorf("troupe %s: got %s, want success and %q", line, got, want)
		}
	}
	test.want("", "topic describe orders --configs", "an administrator can", "and see which ACL decides", "exit 1")
}
