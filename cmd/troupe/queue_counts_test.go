package main

import (
	"crypto/rand"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The pages with groups repeat this request for as long as they are open.
const getAttention = "GET /console/api/attention"

func TestRepeatedCountsOfDeadLettersReadOnlyNewOnes(t *testing.T) {
	t.Parallel()
	test := newQueueTest(t, 3)
	test.work("mailer", 3, acceptAll)
	test.writeLetters("mailer", "jobs", 0, 0, 1)
	test.writeLetters("another", "jobs", 0, 0)
	read := func() string {
		return regexp.MustCompile(`\ntroupe_wal_read_bytes_total .*`).FindString(test.wantHTTP("GET /metrics", ""))
	}
	atFirst := read()
	test.wantHTTP(getAttention, "", `"waiting":2,"exact":true`)
	before := read()
	test.wantHTTP(getAttention, "", `"waiting":2,"exact":true`)
	if after := read(); before == atFirst || after != before {
		t.Errorf("got %q, %q and %q around two counts, want only the first to read", atFirst, before, after)
	}
	test.writeLetters("mailer", "jobs", 0, 2)
	test.wantHTTP(getAttention, "", `"waiting":3,"exact":true`)
	test.want("", "group redrive mailer", "sent 3 records back")
	test.wantHTTP(getAttention, "", `"waiting":0,"exact":true`)
	test.writeLetters("mailer", "jobs", 0, 2)
	test.wantHTTP(getAttention, "", `"waiting":1,"exact":true`)
}

func TestCountOfDeadLettersIsBoundedAndCostsNoQuota(t *testing.T) {
	t.Parallel()
	test := newQueueTest(t, 1)
	cl, other := test.connect(), &kgo.Record{Topic: "dlq.jobs", Value: make([]byte, 900<<10)}
	rand.Read(other.Value)
	for range 8 {
		if err := cl.ProduceSync(test.ctx, new(*other)).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	test.want("", "quota set user:* consumer_byte_rate=1KiB", "set 1 limit")
	for range 2 {
		test.wantHTTP(getAttention, "", `"waiting":3,"exact":false`)
	}
	test.wantHTTP("GET /events/jobs?from=earliest", "", "200 OK")
}

func TestCountOfDeadLettersNeedsReadButIsNotRecordedAsRefused(t *testing.T) {
	t.Parallel()
	test := newQueueTest(t, 1)
	test.writeLetters("mailer", "jobs", 0, 0)
	test.want("", "acl mode record", "record")
	test.wantHTTP(getAttention, "", `"waiting":1,"exact":true`)
	if got := test.wantHTTP("GET /admin/acls/refused", "", "200 OK"); strings.Contains(got, "dlq.jobs") {
		t.Errorf("got the refusals %s, want none for dlq.jobs", got)
	}
	test.want("", "acl add * describe --group mailer", "PERMISSION")
	test.want("", "acl add * alter --cluster", "PERMISSION")
	test.want("", "acl mode on --force", "on")
	if got := test.wantHTTP(getAttention, "", "200 OK"); strings.Contains(got, "dead_letters") {
		t.Errorf("without Read on their topic: got %s, want no count of dead letters", got)
	}
}
