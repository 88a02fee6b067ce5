package rest

import (
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/http/jsonstream"
	"github.com/troupe/troupe/gateway/strictjson"
	"github.com/troupe/troupe/wal/record"
)

const typeStream = "text/event-stream"

// eventRoutes are those for people who write for the web: plain JSON in and out.
var eventRoutes = []route{
	{"POST /events/{topic}", "Write on topic; to create it, Create, too", []string{typeJSON}, json.RawMessage{}, Stored{}, publishEvent},
	{"GET /events/{topic}", "Read on topic", []string{typeJSON, typeStream}, nil, Events{}, readEvents},
}

const (
	// defaultEvents is the number of events in one response, unless the request says otherwise.
	defaultEvents = 100
	// maxEvents is the limit of the events in one response.
	maxEvents = 1000
	// maxWait is the longest time to wait for an event.
	maxWait = 60 * time.Second
	// maxFollowing limits the partitions that the requests of one principal read at a time. All principals share twice as many.
	maxFollowing = 10_000
)

// Stored is the answer to a request that publishes an event.
type Stored struct {
	Partition int32     `json:"partition"`
	Offset    int64     `json:"offset"`
	Time      time.Time `json:"time"`
}

// Event is a record for the web. Its key is text and its value JSON, unless their encodings say otherwise. Timestamp and HeaderList are
// present where Time and Headers can't hold what the record has.
type Event struct {
	Partition     int32             `json:"partition"`
	Offset        int64             `json:"offset"`
	Time          time.Time         `json:"time"`
	Timestamp     int64             `json:"timestamp,omitempty"`
	Key           *string           `json:"key"`
	KeyEncoding   string            `json:"key_encoding,omitempty"`
	Value         any               `json:"value"`
	ValueEncoding string            `json:"value_encoding,omitempty"`
	Headers       map[string]string `json:"headers,omitempty"`
	HeaderList    []Header          `json:"header_list,omitempty"`
}

// Events is the answer to a request that reads events. After is the position behind the last one, for the next request.
type Events struct {
	Events []Event `json:"events"`
	After  string  `json:"after"`
	Gaps   []Gap   `json:"gaps,omitempty"`
}

// publishEvent publishes the body as one record.
func publishEvent(q *request) (any, error) {
	if format, err := q.format(typeJSON); err != nil || format != "" && format != formatJSON {
		return nil, fail(http.StatusUnsupportedMediaType, "an event is JSON: send it with the type %s", typeJSON)
	}
	if err := q.api.o.Broker().CheckPublish(q.client, q.PathValue("topic")); err != nil {
		return nil, err
	}
	text, err := q.body(guard.Cost{PerByte: produceCost.PerByte})
	if err != nil {
		return nil, err
	}
	value, err := eventValue(text)
	if err != nil {
		return nil, fail(http.StatusUnprocessableEntity, "the body is not JSON: %v; nothing was published", err)
	}
	one := model.Outgoing{Record: record.Record{Value: value}, Partition: model.AnyPartition}
	given := q.URL.Query()
	one.Headers = dueTimeInQuery(given)
	if given.Has("key") || given.Has("key_encoding") {
		if one.Key, err = keyInQuery(given); err != nil {
			return nil, err
		}
	}
	if given.Has("partition") {
		if one.Partition, err = partitionNumber(given.Get("partition")); err != nil {
			return nil, err
		}
	}
	all, err := q.publish([]model.Outgoing{one})
	if err != nil {
		return nil, err
	}
	if one.Partition != model.AnyPartition && errors.Is(all[0].Err, kerr.UnknownTopicOrPartition) {
		return nil, noPartition(q.PathValue("topic"), one.Partition)
	}
	return Stored{Partition: all[0].Partition, Offset: all[0].Offset, Time: timeOf(all[0].Timestamp)}, all[0].Err
}

// eventValue returns the value for the body of an event. Null is Kafka's.
func eventValue(body []byte) ([]byte, error) {
	text, err := strictjson.Text(body)
	if err != nil || isNull(text) {
		return nil, err
	}
	return store(asJSON, text)
}

// readEvents answers with events, or with a stream of them if the client accepts one.
func readEvents(q *request) (any, error) {
	if err := q.checkRead(); err != nil {
		return nil, err
	}
	r, err := newReader(q)
	if err != nil {
		return nil, err
	}
	r.slots = q.api.following.For(q.client.Principal)
	defer r.slots.Release()
	if err := r.reserveSlots(); err != nil {
		return nil, err
	}
	defer r.close()
	if q.answerType == typeStream {
		if given := q.URL.Query(); given.Has("limit") || given.Has("wait") {
			return nil, fail(http.StatusUnprocessableEntity, "limit and wait would have no effect on a stream: leave them out, or "+
				"accept %s", typeJSON)
		}
		return streamed{}, r.stream()
	}
	limit, err := q.number("limit", defaultEvents, maxEvents)
	if err != nil {
		return nil, err
	}
	if limit == 0 {
		q.warn("raised limit from 0 to 1")
	}
	wait, err := q.number("wait", 0, int(maxWait.Seconds()))
	if err != nil {
		return nil, err
	}
	r.pageSize = max(limit, 1)
	records, err := r.collect(time.Duration(wait)*time.Second, r.pageSize, model.MaxWindowBytes)
	if err != nil {
		return nil, err
	}
	return streamed{}, q.replyWith(func(w *jsonstream.Writer) error {
		separator := ""
		w.Raw(`{"events":[`)
		err := records(func(one *fetch.Record) bool {
			w.Raw(separator)
			separator = ","
			writeEvent(w, one)
			return w.Err() == nil
		})
		w.Raw(`],"after":"` + r.position() + `"`)
		if len(r.gaps) > 0 {
			gaps, _ := json.Marshal(r.gaps) // it has nothing that could fail
			w.Raw(`,"gaps":` + string(gaps))
		}
		w.Raw("}\n")
		return err
	})
}

// number returns a parameter, which is from 0 to limit.
func (q *request) number(name string, otherwise, limit int) (int, error) {
	text := q.URL.Query().Get(name)
	if text == "" {
		return otherwise, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		return 0, fail(http.StatusUnprocessableEntity, "%s=%.40s is not a number from 0 to %d", name, text, limit)
	}
	if n > limit {
		q.warn("reduced %s from %d to its limit, %d", name, n, limit)
	}
	return min(n, limit), nil
}

// timeOf returns a record's time. Producers may send any number, and JSON has only the years 0 to 9999.
func timeOf(millis int64) time.Time {
	first, end := time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC), time.Date(10_000, 1, 1, 0, 0, 0, 0, time.UTC)
	return time.UnixMilli(min(max(millis, first.UnixMilli()), end.UnixMilli()-1)).UTC()
}

// writeEvent writes a record as an Event, in one line.
func writeEvent(w *jsonstream.Writer, r *fetch.Record) {
	w.Raw("{")
	writeEventMembers(w, r)
	w.Raw("}")
}

func writeEventMembers(w *jsonstream.Writer, r *fetch.Record) {
	w.Raw(`"partition":`)
	w.Int(int64(r.Partition))
	w.Raw(`,"offset":`)
	w.Int(r.Offset)
	w.Raw(`,"time":"`)
	at := timeOf(r.Timestamp)
	w.RawBytes(at.AppendFormat(w.AvailableBuffer(), time.RFC3339Nano))
	if w.Raw(`"`); at.UnixMilli() != r.Timestamp {
		w.Raw(`,"timestamp":`)
		w.Int(r.Timestamp)
	}
	showText(r.Key).write(w, "key", asText, w.Compact)
	showJSON(r.Value).write(w, "value", asJSON, w.Compact)
	if len(r.Headers) > 0 {
		w.Raw(`,"headers":`)
		writeHeaderObject(w, r.Headers)
	}
	if !fitsObject(r.Headers) {
		w.Raw(`,"header_list":`)
		w.Headers(r.Headers)
	}
}
