//troupe:norace

package model

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

func TestPartitionIsNamedOnceAndTheCodeIsKept(t *testing.T) {
	for text, want := range map[string]string{
		"node 2 is gone":                        "reading partition 3 of t: node 2 is gone",
		"reading partition 3 of t: it is gone":  "reading partition 3 of t: it is gone",
		"partition AQ-3 of t is damaged":        "partition AQ-3 of t is damaged",
		"reading t: User:ann may not do this":   "reading t: User:ann may not do this",
		"reading entry 7: its checksum differs": "reading partition 3 of t: reading entry 7: its checksum differs",
	} {
		own := msg.Errorf(kerr.LeaderNotAvailable, "%s", text)
		for _, err := range []error{own, ErrorOf(own)} {
			got := ErrorOf(InPartition("reading", "t", 3, err))
			if got.Message != want || got.Code != own.Kafka.Code || !got.Retriable {
				t.Errorf("%T: got %+v, want the retriable %s with %q", err, *got, own.Kafka.Message, want)
			}
		}
	}
}
