package remote

import (
	"encoding/binary"
	"errors"

	"github.com/troupe/troupe/actors/msg"
)

// transactionRequests describes the requests of actors/msg/transaction.go. Every transaction sends two of them to other
// nodes: registrations come from the leaders of partitions, and markers go there.
func transactionRequests() []codec {
	return []codec{
		newCodec("InitTransactions", 1, toTransactions, initAnswer, setInitAnswer),
		withBody(newCodec("AddToTransaction", 1, toTransactions, verifiedPartitions, setVerifiedPartitions),
			appendRegistration, readRegistration),
		newCodec("EndTransaction", 1, toTransactions, endAnswer, setEndAnswer),
		newEmptyCodec[msg.AbortTransaction]("AbortTransaction", 1, toTransactions),
		newCodec("DescribeTransaction", 1, toTransactions, describedTransaction, setDescribedTransaction),
		newCodec("ListTransactions", 1, toTransactions, listedTransactions, setListedTransactions),
		withBody(newCodec("WriteMarkers", 1, toMarked, writtenMarkers, setWrittenMarkers), appendMarkers, readMarkers),
	}
}

// toTransactions and toMarked report whether an actor is a transaction coordinator, and whether it writes markers.
func toTransactions(actor string) bool { return msg.NamesTransactionCoordinator(actor) }
func toMarked(actor string) bool       { return toPartition(actor) || toCoordinator(actor) }

// newProducer is the answer to a producer: its id and epoch.
type newProducer struct {
	ID    int64 `json:"id"`
	Epoch int16 `json:"epoch"`
}

func initAnswer(q *msg.InitTransactions) newProducer { return newProducer{q.NewID, q.NewEpoch} }

func setInitAnswer(q *msg.InitTransactions, a newProducer) error {
	q.NewID, q.NewEpoch = a.ID, a.Epoch
	return nil
}

func endAnswer(q *msg.EndTransaction) newProducer { return newProducer{q.NewID, q.NewEpoch} }

func setEndAnswer(q *msg.EndTransaction, a newProducer) error {
	q.NewID, q.NewEpoch = a.ID, a.Epoch
	return nil
}

func describedTransaction(q *msg.DescribeTransaction) msg.DescribedTransaction { return q.Described }

func setDescribedTransaction(q *msg.DescribeTransaction, a msg.DescribedTransaction) error {
	q.Described = a
	return nil
}

func listedTransactions(q *msg.ListTransactions) []msg.DescribedTransaction { return q.Transactions }

func setListedTransactions(q *msg.ListTransactions, a []msg.DescribedTransaction) error {
	q.Transactions = a
	return nil
}

func verifiedPartitions(q *msg.AddToTransaction) []*wireError {
	return itemErrors(len(q.Partitions), func(i int) error { return q.Partitions[i].Err })
}

func setVerifiedPartitions(q *msg.AddToTransaction, errs []*wireError) error {
	return setItemErrors(len(q.Partitions), errs, func(i int, err error) { q.Partitions[i].Err = err })
}

// refusedMarkers is the answer to markers. It is empty if all were written.
type refusedMarkers struct {
	Errors []*wireError `json:"errors,omitempty"`
	// LatestCoordinators are those of markers that were refused because of them, by place in the request.
	LatestCoordinators map[int]int32 `json:"latestCoordinators,omitempty"`
	// OpenNumbers are the numbers of the open transactions, for markers with another one.
	OpenNumbers map[int]int64 `json:"openNumbers,omitempty"`
}

func writtenMarkers(q *msg.WriteMarkers) refusedMarkers {
	a := refusedMarkers{Errors: itemErrors(len(q.Markers), func(i int) error { return q.Markers[i].Err })}
	for i := range q.Markers {
		setSome(&a.LatestCoordinators, i, q.Markers[i].LatestCoordinator)
		setSome(&a.OpenNumbers, i, q.Markers[i].OpenNumber)
	}
	return a
}

// setSome sets a number in a map, unless it is 0. The map is made when it is needed.
func setSome[T int32 | int64](to *map[int]T, i int, n T) {
	if n == 0 {
		return
	}
	if *to == nil {
		*to = map[int]T{}
	}
	(*to)[i] = n
}

func setWrittenMarkers(q *msg.WriteMarkers, a refusedMarkers) error {
	for i := range q.Markers {
		q.Markers[i].LatestCoordinator, q.Markers[i].OpenNumber = a.LatestCoordinators[i], a.OpenNumbers[i]
	}
	return setItemErrors(len(q.Markers), a.Errors, func(i int, err error) { q.Markers[i].Err = err })
}

// itemErrors returns the errors of n items, or nil if there are none, as is usual.
func itemErrors(n int, err func(int) error) []*wireError {
	var errs []*wireError
	for i := range n {
		if e := toWireError(err(i)); e != nil {
			if errs == nil {
				errs = make([]*wireError, n)
			}
			errs[i] = e
		}
	}
	return errs
}

func setItemErrors(n int, errs []*wireError, set func(int, error)) error {
	if len(errs) == 0 {
		errs = make([]*wireError, n)
	}
	items := make([]int, n)
	for i := range items {
		items[i] = i
	}
	return setEach(items, errs, func(i int, e *wireError) { set(i, e.err()) })
}

// A registration, with numbers as varints and text with its length in front:
//
//	transactional id, producer id, epoch, version, verify only (0 or 1), number of partitions,
//	then for each partition: topic id (16 bytes), topic name, partition;
//	then the transaction's number
//
// Markers:
//
//	number of markers, then for each: producer id, epoch, version, commit (0 or 1), coordinator epoch;
//	then for each: the transaction's number;
//	then for each: the time
//
// Earlier releases don't send what follows a semicolon. It is 0 then.
// A later release may append fields at the end, which earlier ones ignore.

func appendRegistration(q *msg.AddToTransaction) []byte {
	b := make([]byte, 0, 64+len(q.Producer.TransactionalID)+64*len(q.Partitions))
	b = appendText(b, q.Producer.TransactionalID)
	b = appendInts(b, q.Producer.ID, int64(q.Producer.Epoch), int64(q.Version), bit(q.VerifyOnly), int64(len(q.Partitions)))
	for i := range q.Partitions {
		p := &q.Partitions[i]
		b = append(b, p.Topic[:]...)
		b = appendText(b, p.Name)
		b = appendInts(b, int64(p.Partition))
	}
	return appendInts(b, q.Number)
}

func readRegistration(body []byte, q *msg.AddToTransaction) error {
	r := fieldReader{rest: body}
	q.Producer = msg.Producer{TransactionalID: r.text(), ID: r.int(), Epoch: int16(r.int())}
	q.Version, q.VerifyOnly = msg.TransactionVersion(r.int()), r.int() != 0
	q.Partitions = make([]msg.TransactionPartitionID, r.count(len(msg.TopicID{})+2))
	for i := range q.Partitions {
		p := &q.Partitions[i]
		copy(p.Topic[:], r.take(len(p.Topic)))
		p.Name, p.Partition = r.text(), int32(r.int())
	}
	q.Number = r.int()
	return r.err
}

func appendMarkers(q *msg.WriteMarkers) []byte {
	b := appendInts(make([]byte, 0, 8+16*len(q.Markers)), int64(len(q.Markers)))
	for i := range q.Markers {
		m := &q.Markers[i]
		b = appendInts(b, m.ProducerID, int64(m.Epoch), int64(m.Version), bit(m.Commit), int64(m.CoordinatorEpoch))
	}
	for i := range q.Markers {
		b = appendInts(b, q.Markers[i].Number)
	}
	for i := range q.Markers {
		b = appendInts(b, q.Markers[i].Time)
	}
	return b
}

func readMarkers(body []byte, q *msg.WriteMarkers) error {
	r := fieldReader{rest: body}
	q.Markers = make([]msg.Marker, r.count(5))
	for i := range q.Markers {
		q.Markers[i] = msg.Marker{ProducerID: r.int(), Epoch: int16(r.int()), Version: msg.TransactionVersion(r.int()),
			Commit:           r.int() != 0,
			CoordinatorEpoch: int32(r.int())}
	}
	for i := range q.Markers {
		q.Markers[i].Number = r.int()
	}
	for i := range q.Markers {
		q.Markers[i].Time = r.int()
	}
	return r.err
}

func appendInts(b []byte, values ...int64) []byte {
	for _, v := range values {
		b = binary.AppendVarint(b, v)
	}
	return b
}

func appendText(b []byte, s string) []byte { return append(appendInts(b, int64(len(s))), s...) }

func bit(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

var errCut = errors.New("the request ends too early")

// fieldReader reads fields in their order. After an error all further fields are zero.
type fieldReader struct {
	rest []byte
	err  error
}

func (r *fieldReader) fail() { r.rest, r.err = nil, errCut }

func (r *fieldReader) int() int64 {
	v, n := binary.Varint(r.rest)
	if n <= 0 {
		r.fail()
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

// count reads the length of a list whose elements have at least so many bytes each.
func (r *fieldReader) count(elementSize int) int {
	n := r.int()
	if n < 0 || n > int64(len(r.rest)/elementSize) {
		r.fail()
		return 0
	}
	return int(n)
}

func (r *fieldReader) take(n int) []byte {
	if n < 0 || n > len(r.rest) {
		r.fail()
		return nil
	}
	taken := r.rest[:n]
	r.rest = r.rest[n:]
	return taken
}

func (r *fieldReader) text() string { return string(r.take(r.count(1))) }
