package protocol

import (
	"fmt"
	"strconv"
	"strings"
)

// Verbs of GroupSubject for the workers of a share group. A worker has no session, so it may send each request to any node. Unknown
// members of their JSON are errors.
const (
	// VerbTake locks records for a worker. It takes a TakeRequest; records and a TakeStatus come back.
	VerbTake = "take"
	// VerbAck takes JobAcks; AckResults come back.
	VerbAck = "ack"
	// VerbCancelTake ends the waits of a worker's takes on the node that receives it. VerbLeaveQueue does that too, and releases all that
	// the worker holds. Both take a WorkerRequest; an empty object comes back.
	VerbCancelTake = "cancel-take"
	VerbLeaveQueue = "leave-queue"
)

// AlterGroupConfigs is a verb of AdminSubject: AlteredGroup to Empty.
const AlterGroupConfigs = "alter-group-configs"

// DescribeGroupConfigs is a verb of AdminSubject: NamedGroup to GroupConfigs.
const DescribeGroupConfigs = "describe-group-configs"

// Headers of the messages that respond to a take, beside those of their format.
const (
	// LockHeader is how many milliseconds the records are locked.
	LockHeader = "Troupe-Lock-Ms"
	// With FormatRecords, ReceiptHeader is what acknowledges the record, and DeliveryCountHeader is 1 for its first delivery.
	ReceiptHeader       = "Troupe-Receipt"
	DeliveryCountHeader = "Troupe-Delivery-Count"
	// With FormatBatches, AcquiredHeader lists the records that the worker holds, as FIRST-LAST:DELIVERY_COUNT with commas between
	// them. The batches may have others.
	AcquiredHeader = "Troupe-Acquired"
	// ReleasedHeader is "true" beside it if there are retries, and none may have crashed a worker: each earlier delivery was released.
	ReleasedHeader = "Troupe-Released"
)

// Acquired is adjacent records with the same delivery count.
type Acquired struct {
	First, Last int64
	Deliveries  int
}

// String returns an element of AcquiredHeader.
func (a Acquired) String() string { return fmt.Sprintf("%d-%d:%d", a.First, a.Last, a.Deliveries) }

// ParseAcquired parses the value of AcquiredHeader.
func ParseAcquired(text string) (all []Acquired, _ error) {
	for one := range strings.SplitSeq(text, ",") {
		offsets, count, _ := strings.Cut(one, ":")
		from, to, _ := strings.Cut(offsets, "-")
		first, errFirst := strconv.ParseInt(from, 10, 64)
		last, errLast := strconv.ParseInt(to, 10, 64)
		deliveries, errCount := strconv.Atoi(count)
		if errFirst != nil || errLast != nil || errCount != nil {
			return nil, fmt.Errorf("invalid header %s: got %.60q, want FIRST-LAST:DELIVERY_COUNT", AcquiredHeader, one)
		}
		all = append(all, Acquired{first, last, deliveries})
	}
	return all, nil
}
