package kafka

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
)

func TestNewConnectionsGetNoRecordsWhileTheQuotaIsOverdrawn(t *testing.T) {
	env, now, _, addr := startWithQuota(t, msg.ConsumerByteRate, 10, false)
	env.partitions[msg.TopicPartition{Topic: topicID("t")}].append(strings.Repeat("x", 100))
	fetch := func() (bytes int, pause time.Duration) {
		got := roundTrip[*kmsg.FetchResponse](dial(t, addr), newFetchRequest(11, "t", 0, 0))
		return len(onlyFetched(t, got).RecordBatches), time.Duration(got.ThrottleMillis) * time.Millisecond
	}
	bytes, debt := fetch()
	if bytes == 0 || debt == 0 {
		t.Fatalf("first connection: got %d bytes and a pause of %v, want the record and a pause", bytes, debt)
	}
	for range 3 {
		if bytes, pause := fetch(); bytes != 0 || pause != debt {
			t.Errorf("another connection: got %d bytes and a pause of %v, want none and %v", bytes, pause, debt)
		}
	}
	now.skip(debt)
	if bytes, _ := fetch(); bytes == 0 {
		t.Error("after the pause: got no bytes, want the record")
	}
}
