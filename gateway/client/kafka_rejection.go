package client

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/wal/record"
)

const (
	// explainedPerSecond limits the requests for reasons, as the results of later messages wait for each.
	explainedPerSecond = 10
	// explainedValueBytes is the part of a value that is sent again. A node validates only the schema id at its start.
	explainedValueBytes = 64
	// explainedBatchBytes keeps the request within what a node accepts in a tagged field.
	explainedBatchBytes = 64 << 10
)

// rejectionReasons asks a node why it has rejected a record. Its response had the reason, but franz-go keeps only the code.
type rejectionReasons struct {
	mu      sync.Mutex
	left    int
	renewAt time.Time
}

// find returns the node's message for a record that it has rejected with an error, or "".
func (j *rejectionReasons) find(ctx context.Context, cl *kgo.Client, r *kgo.Record, rejection *kerr.Error) string {
	if !j.take() {
		return ""
	}
	m := messageFromRecord(r)
	m.Value = m.Value[:min(len(m.Value), explainedValueBytes)]
	if m.size() > explainedBatchBytes {
		return ""
	}
	response := probePartition(ctx, cl, r.Topic, r.Partition, record.BuildTimed([]record.Record{m.record()}))
	if response == nil {
		return ""
	}
	validated := false
	response.UnknownTags.Each(func(tag uint32, _ []byte) { validated = validated || tag == model.ValidateTag })
	if p := &response.Topics[0].Partitions[0]; validated && p.ErrorCode == rejection.Code && p.ErrorMessage != nil {
		return *p.ErrorMessage
	}
	return ""
}

func (j *rejectionReasons) take() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if now := time.Now(); now.After(j.renewAt) {
		j.left, j.renewAt = explainedPerSecond, now.Add(time.Second)
	}
	j.left--
	return j.left >= 0
}
