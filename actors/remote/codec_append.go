package remote

import (
	"errors"

	"github.com/troupe/troupe/actors/msg"
)

// A call of the service Append, with numbers as varints and text with its length in front. The head of the request is:
//
//	topic id (16 bytes), partition, leader epoch, identified (0 or 1), own (0 or 1), whether an offset is expected (0 or 1), that offset,
//	and only if either is set: conditional (0 or 1), the transactional id
//
// Its body is the batches. The head of the response is the error (AppendError). Without one, the body is:
//
//	base offset, append time, duplicate (0 or 1), number of errors, each of them as text (AppendError),
//	number of records, then for each: offset, timestamp, duplicate (0 or 1), number of its error (0 for none)
//
// A later release may append fields at the end, which earlier ones ignore.

// EncodeAppend returns the head of a request.
func EncodeAppend(q *msg.AppendRecords) []byte {
	expected := int64(0)
	if q.Expected != nil {
		expected = *q.Expected
	}
	head := appendInts(append(make([]byte, 0, 48), q.Partition.Topic[:]...),
		int64(q.Partition.Partition), int64(q.LeaderEpoch), bit(q.Identified), bit(q.Own), bit(q.Expected != nil), expected)
	if q.Conditional || q.TransactionalID != "" {
		head = appendText(appendInts(head, bit(q.Conditional)), q.TransactionalID)
	}
	return head
}

// DecodeAppend returns a request without its batches.
func DecodeAppend(head []byte) (q msg.AppendRecords, err error) {
	r := fieldReader{rest: head}
	copy(q.Partition.Topic[:], r.take(len(q.Partition.Topic)))
	q.Partition.Partition, q.LeaderEpoch, q.Identified, q.Own = int32(r.int()), int32(r.int()), r.int() != 0, r.int() != 0
	if expects, offset := r.int() != 0, r.int(); expects {
		q.Expected = &offset
	}
	if len(r.rest) > 0 {
		q.Conditional = r.int() == 1
		q.TransactionalID = string(r.take(r.count(1)))
	}
	if r.err != nil {
		return q, msg.Malformedf("a request to append can't be read: %v", r.err)
	}
	return q, nil
}

// EncodeAppended returns the body of a response. Records that follow each other share their error.
func EncodeAppended(a *msg.AppendedRecords) []byte {
	var texts, records []byte
	var last error
	count := int64(0)
	for _, one := range a.Records {
		if one.Err != nil && one.Err != last {
			texts, last = appendText(texts, string(AppendError(nil, one.Err))), one.Err
			count++
		}
		records = appendInts(records, one.Offset, one.Timestamp, bit(one.Duplicate), count*bit(one.Err != nil))
	}
	b := appendInts(make([]byte, 0, 32+len(texts)+len(records)), a.Base, a.AppendTime, bit(a.Duplicate), count)
	return append(appendInts(append(b, texts...), int64(len(a.Records))), records...)
}

// DecodeAppended returns the result in the body of a response. An error means that the outcome is unknown.
func DecodeAppended(body []byte) (msg.AppendedRecords, error) {
	r := fieldReader{rest: body}
	a := msg.AppendedRecords{Base: r.int(), AppendTime: r.int(), Duplicate: r.int() != 0}
	errs := make([]error, 1+r.count(3))
	for i := 1; i < len(errs); i++ {
		if errs[i] = ParseError(r.take(r.count(1))); errs[i] == nil {
			r.fail()
		}
	}
	if n := r.count(4); n > 0 {
		a.Records = make([]msg.AppendedRecord, n)
	}
	for i := range a.Records {
		a.Records[i] = msg.AppendedRecord{Offset: r.int(), Timestamp: r.int(), Duplicate: r.int() != 0}
		if n := r.int(); n >= 0 && n < int64(len(errs)) {
			a.Records[i].Err = errs[n]
		} else {
			r.err = errors.New("a record names an error that is not there")
		}
	}
	if r.err != nil {
		return msg.AppendedRecords{}, msg.NotAnsweredf("the response to an append can't be read, so its outcome is unknown: %v", r.err)
	}
	return a, nil
}
