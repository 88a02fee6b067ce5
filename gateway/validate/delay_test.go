package validate

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/wal/record"
)

func TestAStagingTopicRejectsWhatItCouldNotDeliver(t *testing.T) {
	config := topicWith(record.Producer)
	config.Delay = msg.DelayConfig{Target: "orders", Max: time.Second, NeedsKey: true, BatchBytes: 1000}
	key, soon := []byte("k"), []record.Header{{Key: due.DelayHeader, Value: []byte("1000")}}
	valid := record.Record{Key: key, Headers: soon}
	if _, bad := new(Request).Admit(gzipped(t, valid), config, requestTime); bad != nil {
		t.Fatalf("got %+v, want the record admitted", bad)
	}
	for cause, r := range map[string]record.Record{
		"no due time":                {Key: key},
		"troupe.delay.max.ms":        {Key: key, Headers: []record.Header{{Key: due.DelayHeader, Value: []byte("1001")}}},
		"target orders is compacted": {Headers: soon},
		"its target orders is 1000":  {Key: key, Value: make([]byte, 1000), Headers: soon},
	} {
		_, bad := new(Request).Admit(gzipped(t, valid, r), config, requestTime)
		if wantRefusal(t, bad, kerr.InvalidRecord, cause); bad != nil && (len(bad.Records) != 1 || bad.Records[0].Index != 1) {
			t.Errorf("%s: got %+v, want record 1 named", cause, bad.Records)
		}
		wantRefusal(t, CheckRecord(&r, config, requestTime), kerr.InvalidRecord, cause)
	}
	valid.Value = make([]byte, maxStagedBytes)
	_, bad := new(Request).Admit(gzipped(t, valid), config, requestTime)
	wantRefusal(t, bad, kerr.MessageTooLarge, "may expand to 24 MiB")
}

func TestATargetRejectsRecordsThatAreDueLater(t *testing.T) {
	config := topicWith(record.Producer)
	config.Delay.Source = "orders.delayed"
	now := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	for header, want := range map[[2]string]string{
		{due.DelayHeader, "0"}:                 "",
		{due.AtHeader, "1999-01-01T00:00:00Z"}: "",
		{"note", due.DelayHeader}:              "",
		{due.DelayHeader, "1"}:                 "send it to the staging topic orders.delayed",
		{due.AtHeader, "2999-01-01T00:00:00Z"}: "send it to the staging topic orders.delayed",
		{due.DelayHeader, "1h"}:                "invalid header",
		{"Troupe-Delay-Ms", "1"}:               "send it to the staging topic orders.delayed",
	} {
		r := record.Record{Headers: []record.Header{{Key: header[0], Value: []byte(header[1])}}}
		for _, b := range []record.Batch{record.BuildTimed([]record.Record{{}, r}), gzipped(t, record.Record{}, r)} {
			_, bad := new(Request).Admit(b, config, now)
			for _, got := range []*Refusal{bad, CheckRecord(&r, config, now)} {
				if want != "" {
					wantRefusal(t, got, kerr.InvalidRecord, want)
				} else if got != nil {
					t.Errorf("%v: got %+v, want the record admitted", header, got)
				}
			}
			if bad != nil && (len(bad.Records) != 1 || bad.Records[0].Index != 1) {
				t.Errorf("%v: got %+v, want record 1 named", header, bad.Records)
			}
			if _, bad := new(Request).Admit(b, topicWith(record.Producer), now); bad != nil {
				t.Errorf("%v: got %+v, want it admitted to a topic without delays", header, bad)
			}
		}
	}
}

// A target decompresses each batch for its due times, so that must count against the request's limit.
func TestATargetCountsWhatItDecompressesAlsoIfItTrustsCompressedBatches(t *testing.T) {
	config := topicWith(record.Producer)
	config.Delay.Source, config.TrustCompressed = "orders.delayed", true
	var q Request
	if _, bad := q.Admit(gzipped(t, record.Record{Value: make([]byte, 5000)}), config, time.Now()); bad != nil || q.decompressed < 5000 {
		t.Errorf("got %+v and %d counted bytes, want the batch admitted, and at least 5000", bad, q.decompressed)
	}
}
