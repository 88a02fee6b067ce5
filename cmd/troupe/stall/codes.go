package stall

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/lazyregexp"
)

var (
	// partitionErrors matches CODE{TOPIC[PARTITION …] TOPIC …}.
	partitionErrors = lazyregexp.New(`([A-Z_]+)\{([^}]+)}`)
	// retriedBatch matches TOPIC[… PARTITION{retrying@OFFSET,RECORDS(CODE: …
	retriedBatch = lazyregexp.New(`([\w.-]+)\[(?:[^]]*?, )??(\d+)\{retrying@[-\d,]+\(([A-Z_]+):`)
)

// meanings has the codes whose names say too little.
var meanings = map[string]string{
	kerr.UnknownTopicOrPartition.Message: "it does not exist",
	kerr.LeaderNotAvailable.Message:      "there is no leader, so check that the brokers with its replicas run",
	kerr.NotEnoughReplicas.Message:       "fewer replicas than min.insync.replicas are in sync",
	kerr.KafkaStorageError.Message:       "a broker can't use its disk or its object store",
}

func (w *Watcher) notePartitionErrors(text string) {
	for _, m := range partitionErrors.FindAllStringSubmatch(text, -1) {
		if m[1] != kerr.KafkaStorageError.Message || !strings.HasPrefix(text, "fetch ") { // the SDK warns of that by itself
			w.noteCode(m[1], "requests for topic "+m[2])
		}
	}
}

func (w *Watcher) noteRetriedBatches(text string) {
	if !strings.Contains(text, "retrying@") { // this is called for each response
		return
	}
	for _, m := range retriedBatch.FindAllStringSubmatch(text, -1) {
		w.noteCode(m[3], fmt.Sprintf("writes to topic %s[%s]", m[1], m[2]))
	}
}

func (w *Watcher) noteRetriedRequest(err error) {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		w.noteCode(code.Message, "requests")
	}
}

func (w *Watcher) noteCode(code, requests string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	// A transaction that closely follows another is retried as a matter of course.
	if code != kerr.ConcurrentTransactions.Message && w.keepsFailing(code+requests, patience) {
		w.say(code, strings.TrimSuffix(fmt.Sprintf("%.200s keep failing with %s: %s", requests, code, meanings[code]), ": "))
	}
}
