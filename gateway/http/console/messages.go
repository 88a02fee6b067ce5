package console

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/http/console/search"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/wal/record"
)

var messageRoutes = []route{
	{"GET topics/{topic}/messages", listMessages},
	{"GET topics/{topic}/messages/{partition}/{offset}", showMessage},
	{"GET topics/{topic}/messages/{partition}/{offset}/value", saveValue},
	{"GET topics/{topic}/download", download},
	{"POST topics/{topic}/messages", publish},
}

const (
	// maxPartitions is how many partitions a search reads.
	maxPartitions = 500
	// defaultMessages is the number of messages in one response, unless the request says otherwise.
	defaultMessages = 50
	// maxMessages is the limit of the messages in one response.
	maxMessages = 1000
	// searchTime is how long one request searches.
	searchTime = time.Minute
	// previewBytes is how much a list has of each header, and of each key and value without a schema.
	previewBytes = 4 << 10
	// writeTimeout is how long a browser may read nothing before its answer ends.
	writeTimeout = 30 * time.Second
)

// newSearch returns the search that the URL's parameters describe:
//
//	from        newest, which is the default, oldest, offset:N, or time:T in milliseconds since 1970
//	until       only records before this time, in milliseconds since 1970
//	partition   only this one, a range such as 0-499, or all
//	find        a condition of search.Parse, any number of times
//	zone        the time zone of the conditions
//	at, since   positions from an earlier answer: where to go on, and what is older than wanted
//	topic_id    the topic that these positions belong to
//	limit       how many messages to find, otherwise as many as given here
//
// key_format and value_format are names of search.ParseFormat. alsoStored is that of search.Reader.
func (q *request) newSearch(otherwise, most int, alsoStored bool) (*search.Options, error) {
	name := q.PathValue("topic")
	if err := q.call.RequireRead(name); err != nil {
		return nil, err
	}
	given, err := q.query("from", "until", "partition", "find...", "zone", "at", "since", "topic_id", "limit", "key_format",
		"value_format", "format", "readable", "summary")
	if err != nil {
		return nil, err
	}
	t, exists := q.console.o.Admin().Image().Topic(name)
	switch {
	case !exists:
		return nil, fail(http.StatusNotFound, "There is no topic %s.", name)
	case t.Internal:
		return nil, fail(http.StatusUnprocessableEntity, "%s is an internal topic. The console does not show its records.", name)
	case given.Has("topic_id") && given.Get("topic_id") != t.ID.String():
		return nil, fail(http.StatusConflict, "The topic %s was deleted and created again. Begin a new search.", name)
	}
	o := &search.Options{TopicID: t.ID, Clock: q.console.o.Clock, Time: searchTime, Client: *q.client}
	if err := q.chooseFormats(given); err != nil {
		return nil, err
	}
	zone, err := parseZone(given.Get("zone"))
	if err != nil {
		return nil, err
	}
	o.Filter, err = search.Parse(given["find"], zone, q.decoding.keys.reader(alsoStored), q.decoding.values.reader(alsoStored))
	if err != nil {
		return nil, fail(http.StatusUnprocessableEntity, "%v", err)
	}
	if o.Partitions, err = partitionsFor(given, len(t.Partitions)); err != nil {
		return nil, err
	}
	if o.Positions, err = positions(given.Get("at")); err == nil {
		o.Since, err = positions(given.Get("since"))
	}
	if err != nil {
		return nil, err
	}
	if o.Limit, err = number(given, "limit", otherwise, most); err != nil {
		return nil, err
	}
	o.Fetch = q.fetcher(name)
	return o, cmp.Or(startFrom(o, cmp.Or(given.Get("from"), "newest")), endAt(o, given))
}

// endAt sets the time before which the records of a search are.
func endAt(o *search.Options, given url.Values) error {
	if !given.Has("until") {
		return nil
	}
	until, err := strconv.ParseInt(given.Get("until"), 10, 64)
	switch {
	case err != nil || until < 0:
		return fail(http.StatusUnprocessableEntity, "invalid until: got %.40q, want milliseconds since 1970", given.Get("until"))
	case o.Start.Time != nil && until <= *o.Start.Time:
		return fail(http.StatusUnprocessableEntity, "invalid until: it is not after the time from which the search begins")
	}
	o.Until = &until
	return nil
}

// startFrom sets where a search begins.
func startFrom(o *search.Options, from string) error {
	kind, text, _ := strings.Cut(from, ":")
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case from == "newest":
		o.Newest = true
	case from == "oldest":
		o.Start.From = model.FromEarliest
	case kind == "offset" && err == nil && n >= 0:
		o.Start.Offset = &n
	case kind == "time" && err == nil && n >= 0:
		o.Start.Time = &n
	default:
		return fail(http.StatusUnprocessableEntity, "invalid from: got %.40q, want newest, oldest, offset:N or time:MILLISECONDS", from)
	}
	return nil
}

// partitionsFor returns the chosen partitions, or all. A key chooses none: it can be in any, after partitions were added or with another
// partitioner.
func partitionsFor(given url.Values, count int) ([]int32, error) {
	first, last := 0, count-1
	if text := given.Get("partition"); given.Has("partition") && text != "all" {
		from, to, isRange := strings.Cut(text, "-")
		if !isRange {
			to = from
		}
		var err, err2 error
		first, err = strconv.Atoi(from)
		last, err2 = strconv.Atoi(to)
		if err != nil || err2 != nil || first > last || last >= count {
			return nil, fail(http.StatusNotFound, "The topic has no partition %.20s, only 0 to %d.", text, count-1)
		}
	}
	if last-first >= maxPartitions {
		return nil, fail(http.StatusUnprocessableEntity, "A search reads at most %d partitions, and the topic has %d. Search one range of "+
			"them after the other, beginning with 0-%d. In a URL, that is partition=0-%[3]d.", maxPartitions, count, maxPartitions-1)
	}
	var all []int32
	for p := first; p <= last; p++ {
		all = append(all, int32(p))
	}
	return all, nil
}

// positions parses the positions that an answer had.
func positions(text string) ([]int64, error) {
	if text == "" {
		return nil, nil
	}
	var all []int64
	for one := range strings.SplitSeq(text, ",") {
		n, err := strconv.ParseInt(one, 10, 64)
		if err != nil || n < -1 || len(all) == maxPartitions {
			return nil, fail(http.StatusUnprocessableEntity, "invalid positions: got %.100q, want those of an earlier response", text)
		}
		all = append(all, n)
	}
	return all, nil
}

// number returns a parameter, which is from 1 to limit.
func number(given url.Values, name string, otherwise, limit int) (int, error) {
	if !given.Has(name) {
		return otherwise, nil
	}
	n, err := strconv.Atoi(given.Get(name))
	if err != nil || n < 1 || n > limit {
		return 0, fail(http.StatusUnprocessableEntity, "invalid %s: got %.20q, want an integer from 1 to %d", name, given.Get(name), limit)
	}
	return n, nil
}

// listMessages streams what a search finds, as lines of JSON that have one member each: message, progress, and at last end, or
// error if the search fails.
func listMessages(q *request) (any, error) {
	o, err := q.newSearch(defaultMessages, maxMessages, false)
	if err != nil {
		return nil, err
	}
	o.Keep = previewBytes
	q.call.Stream(writeTimeout)
	s := &lines{q: q}
	result, err := q.console.searches.Run(q.Context(), o, s)
	if err != nil {
		if s.begun {
			_ = s.write("error", errorOf(q.call.Cause(err), q.client)) // fails if the browser is gone
			return streamed{}, nil
		}
		return nil, searchError(err)
	}
	end := struct {
		*search.Result
		Partitions []int32          `json:"partitions"`
		Failed     map[int32]string `json:"failed,omitempty"`
		// Undecoded is why the conditions could not be applied to the records of LeftOut.Undecoded.
		Undecoded string `json:"undecoded,omitempty"`
	}{Result: result, Partitions: o.Partitions, Failed: map[int32]string{}, Undecoded: q.decoding.reasonFor(result.LeftOut.Undecoded)}
	for p, err := range result.Failed {
		end.Failed[p] = errorOf(err, q.client).Message
	}
	_ = s.write("end", &end) // fails only if the browser is gone
	return streamed{}, nil
}

func searchError(err error) error {
	if errors.Is(err, search.ErrBusy) {
		return fail(http.StatusServiceUnavailable, "%v", err)
	}
	return err
}

// lines sends the lines of a search. It is its Sink.
type lines struct {
	q     *request
	begun bool
}

// Found implements search.Sink.
func (l *lines) Found(h *search.Hit) error {
	defer guard.Mark(l.q.Context())()
	m, err := l.q.newMessage(h, search.MaxWithSchema)
	if err != nil {
		return err
	}
	return l.write("message", m)
}

// Progress implements search.Sink.
func (l *lines) Progress(p *search.Progress) error {
	if err := l.write("progress", p); err != nil {
		return err
	}
	return l.q.call.FlushError()
}

func (l *lines) write(name string, v any) error {
	if !l.begun {
		l.begun = true
		h := l.q.call.Header()
		h.Set("Content-Type", "application/x-ndjson")
		h.Set("Cache-Control", "no-store")
		h.Set("X-Accel-Buffering", "no") // a proxy must not hold lines back
	}
	e := json.NewEncoder(l.q.call)
	e.SetEscapeHTML(false)
	return e.Encode(map[string]any{name: v})
}

// detailBytes is how much an answer with one message has of its key and value.
const detailBytes = 1 << 20

// showMessage answers with one message, with more of its value than a list has.
func showMessage(q *request) (any, error) {
	if err := q.chooseFormats(q.URL.Query()); err != nil {
		return nil, err
	}
	return q.one(detailBytes, func(h *search.Hit) error {
		defer guard.Mark(q.Context())()
		m, err := q.newMessage(h, detailBytes)
		if err == nil {
			reply(q.call, http.StatusOK, m)
		}
		return err
	})
}

// saveValue answers with the bytes of a value, to be saved as a file.
func saveValue(q *request) (any, error) {
	return q.one(0, func(h *search.Hit) error {
		q.attach(fmt.Sprintf("%s-%d-%d", q.PathValue("topic"), h.Partition, h.Offset), "application/octet-stream")
		q.call.Header().Set("Content-Length", strconv.Itoa(len(h.Value)))
		_, _ = q.call.Write(h.Value) // fails only if the browser is gone
		return nil
	})
}

// attach makes the answer a file to save. The name of a topic needs no quoting.
func (q *request) attach(name, kind string) {
	limitAnswer(q.call)
	h := q.call.Header()
	h.Set("Content-Type", kind)
	h.Set("Content-Disposition", `attachment; filename="`+name+`"`)
	h.Set("Cache-Control", "no-store")
}

// one passes the message that the path names to respond, with as many bytes of its parts as keep says.
func (q *request) one(keep int, respond func(*search.Hit) error) (any, error) {
	if err := q.call.RequireRead(q.PathValue("topic")); err != nil {
		return nil, err
	}
	partition, err := strconv.ParseInt(q.PathValue("partition"), 10, 32)
	offset, err2 := strconv.ParseInt(q.PathValue("offset"), 10, 64)
	if err != nil || err2 != nil || partition < 0 || offset < 0 {
		return nil, fail(http.StatusNotFound, "Partition %.20s and offset %.20s are not both numbers.", q.PathValue("partition"),
			q.PathValue("offset"))
	}
	var failed error = fail(http.StatusNotFound, "Partition %d has no record at offset %d. It may have been deleted or compacted.",
		partition, offset)
	_, err = q.fetcher(q.PathValue("topic")).One(q.Context(), int32(partition), offset, func(r *record.Record) {
		h := search.NewHit(int32(partition), r, keep)
		failed = respond(&h)
	})
	if err != nil && !errors.Is(err, kerr.OffsetOutOfRange) {
		return nil, err
	}
	return streamed{}, failed
}
