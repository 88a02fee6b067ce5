package validate

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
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

func TestDelaysNeedAllNodesUpgraded(t *testing.T) {
	_, err := StagingTopic(metadatatest.AtLevel(t, metadata.QueuesLevel-1).Image(), "orders")
	if err == nil {
		t.Fatal("got no error, want one that names the feature level")
	}
	wantRefusal(t, RefuseError(err), kerr.PolicyViolation, "upgrade all nodes")
}
