package model

import (
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// WorkerTag is a tagged field with which the Go client works for a share group over Kafka's protocol, without a share session. The
// member id of a request is the worker's name.
//
//   - In ApiVersions it has no value. The response has it if all nodes know it.
//   - In ShareFetch it has the names of the topics as JSON, and in the response the name for each of its topics. BatchSize limits a
//     response that has records which were delivered before. As for a member, the group is created if it is missing. A partition of the
//     response has it, without a value, if it has retries, and workers have released them after all their earlier deliveries.
//   - In ShareAcknowledge it has JobAcks as JSON, or no value for a worker that leaves. In the response it has AckResults.
const WorkerTag = 10_013

// MovesWorker reports whether a worker with WorkerTag turns to another node after an error. Its jobs are then no longer released when
// its connection closes.
func MovesWorker(code int16) bool {
	return code != kerr.ThrottlingQuotaExceeded.Code && kerr.IsRetriable(kerr.ErrorForCode(code))
}

// TakeRequest asks a share group for records, which are then locked for the worker.
type TakeRequest struct {
	// Worker is a name that no other worker of the principal has. Without one, the node makes one up for this request.
	Worker string   `json:"worker,omitempty"`
	Topics []string `json:"topics"`
	// MaxRecords is 1 by default, and MaxBytes 1 MiB. The first batch may exceed MaxBytes.
	MaxRecords int   `json:"max_records,omitempty"`
	MaxBytes   int   `json:"max_bytes,omitempty"`
	WaitMillis int32 `json:"wait_ms,omitempty"`
	// Format is FormatRecords, the default, or FormatBatches.
	Format         string         `json:"format,omitempty"`
	HeaderEncoding HeaderEncoding `json:"header_encoding,omitempty"`
}

// TakeStatus ends the response to a TakeRequest.
type TakeStatus struct {
	Worker  string `json:"worker"`
	Records int    `json:"records"`
}

// WorkerRequest names a worker.
type WorkerRequest struct {
	Worker string `json:"worker"`
}

// The outcomes of a JobAck.
const (
	OutcomeAccept  = "accept"
	OutcomeRelease = "release"
	OutcomeReject  = "reject"
	OutcomeRenew   = "renew"
	// OutcomeReturn gives a record back that the worker has not begun. Its delivery does not count.
	OutcomeReturn = "return"
)

// JobAck is what a worker says about the records of a receipt.
type JobAck struct {
	Receipt string `json:"receipt" input:"required"`
	Outcome string `json:"outcome" input:"required"`
	// DelayMillis replaces the group's backoff for a release.
	DelayMillis *int64 `json:"delay_ms,omitempty"`
	// Reason goes into the dead letter, if a release or a rejection gives the record up.
	Reason string `json:"reason,omitempty"`
}

// JobAcks are acknowledgements, each of which succeeds or fails on its own.
type JobAcks struct {
	Acks []JobAck `json:"acks" input:"required"`
}

// AckResults is the response to JobAcks. Error is that of the first failed one or, if Failed is empty, that of the whole request.
type AckResults struct {
	Failed []FailedAck `json:"failed"`
	Error  *Error      `json:"error,omitempty"`
}

// AckResultsOf returns the response for the error of each acknowledgement, or for that of the whole request.
func AckResultsOf(errs []error, err error) AckResults {
	results := AckResults{Failed: []FailedAck{}, Error: ErrorOf(err)}
	for i, err := range errs {
		if failure := ErrorOf(err); failure != nil {
			results.Failed = append(results.Failed, FailedAck{Index: i, Error: failure})
			results.Error = results.Failed[0].Error
		}
	}
	return results
}

// FailedAck is the error of one of JobAcks, which count from 0.
type FailedAck struct {
	Index int    `json:"index"`
	Error *Error `json:"error"`
}

// JobReceipt names adjacent records that a worker holds. It is no secret: it works only for the principal that took them.
type JobReceipt struct {
	Topic       string
	Partition   int32
	First, Last int64
	Worker      string
}

// String returns TOPIC:PARTITION:OFFSET:WORKER, with FIRST-LAST as the offset of several records. It needs no escaping in a URL.
func (r JobReceipt) String() string {
	offsets := strconv.FormatInt(r.First, 10)
	if r.Last != r.First {
		offsets += "-" + strconv.FormatInt(r.Last, 10)
	}
	return r.Topic + ":" + strconv.Itoa(int(r.Partition)) + ":" + offsets + ":" + r.Worker
}

// ParseJobReceipt is the reverse of String.
func ParseJobReceipt(text string) (JobReceipt, error) {
	if parts := strings.SplitN(text, ":", 4); len(parts) == 4 && msg.ValidTopicName(parts[0]) && CheckWorkerName(parts[3]) == nil {
		from, to, several := strings.Cut(parts[2], "-")
		if !several {
			to = from
		}
		partition, errPartition := strconv.ParseUint(parts[1], 10, 31)
		first, errFirst := strconv.ParseUint(from, 10, 63)
		last, errLast := strconv.ParseUint(to, 10, 63)
		if errPartition == nil && errFirst == nil && errLast == nil && first <= last {
			return JobReceipt{parts[0], int32(partition), int64(first), int64(last), parts[3]}, nil
		}
	}
	return JobReceipt{}, msg.Errorf(kerr.InvalidRequest, "invalid receipt: got %.100q, want TOPIC:PARTITION:OFFSET:WORKER, as it came "+
		"with the record", text)
}

// CheckWorkerName returns an error for a name that can't be part of a receipt.
func CheckWorkerName(name string) error {
	if !msg.ValidTopicName(name) {
		return msg.Errorf(kerr.InvalidRequest, "invalid worker: got %.100q, want 1 to 249 letters, digits, dots, underscores and hyphens",
			name)
	}
	return nil
}

// AlteredGroup lists the configs of a group to set, and those to reset to their defaults.
type AlteredGroup struct {
	Group  string       `json:"group"`
	Set    ConfigValues `json:"set,omitempty"`
	Delete []string     `json:"delete,omitempty"`
}

// NamedGroup names a group, which need not exist.
type NamedGroup struct {
	Group string `json:"group"`
}

// GroupConfigs are the configs that were set for a group, without defaults.
type GroupConfigs struct {
	Configs map[string]string `json:"configs"`
}
