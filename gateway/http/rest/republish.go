package rest

import (
	"cmp"
	"fmt"
	"time"

	"github.com/troupe/troupe/gateway/broker/model"
)

// newEvent is an Event to publish again. Unlike in a record of the format json, its key is text.
type newEvent struct {
	newRecord
	Time       *time.Time   `json:"time"`
	Headers    headerObject `json:"headers"`
	HeaderList headerList   `json:"header_list"`
}

// encodeEvent is encodeRecord for an event. As in a response, timestamp and header_list have what time and headers can't hold.
func (q *request) encodeEvent(to *model.Outgoing, given *newEvent, keys, values *encoder, partition int32) (part string, err error) {
	r := given.newRecord
	r.KeyEncoding, r.Headers = cmp.Or(r.KeyEncoding, asText), given.HeaderList
	if given.Time != nil {
		r.Timestamp = cmp.Or(r.Timestamp, new(given.Time.UnixMilli()))
		if want := timeOf(*r.Timestamp); !given.Time.Equal(want) {
			return "time", fmt.Errorf("got %s, want %s, the timestamp in whole milliseconds", given.Time.Format(time.RFC3339Nano),
				want.Format(time.RFC3339Nano))
		}
	}
	if part, err = q.encodeRecord(to, &r, keys, values, partition); err != nil || !isNull(given.HeaderList.RawMessage) {
		return part, err
	}
	headers, err := q.decodeHeaderObject(given.Headers)
	to.Headers = append(headers, to.Headers...) // that of a due time
	return "headers", err
}
