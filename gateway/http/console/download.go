package console

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/troupe/troupe/gateway/http/console/search"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/http/jsonstream"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/wal/record"
)

const (
	// maxDownload is the limit of the messages in one file.
	maxDownload = 1_000_000
	// defaultDownload is their number without a parameter.
	defaultDownload = 10_000
	// downloadTime limits how long a file is written.
	downloadTime = 30 * time.Minute
)

// download answers with what a search finds as a file: JSON lines or, with another format, a table. An answer that can't be completed ends
// as a broken one, so that nobody takes the file for complete.
func download(q *request) (any, error) {
	o, err := q.newSearch(defaultDownload, maxDownload)
	if err != nil {
		return nil, err
	}
	o.Time = downloadTime
	f := &file{q: q, w: jsonstream.New(q.call)}
	defer f.w.Release()
	q.call.Stream(writeTimeout)
	switch format := q.URL.Query().Get("format"); format {
	case "", "json":
		q.attach(q.PathValue("topic")+".jsonl", "application/x-ndjson")
		f.write = writeLine
	case "csv":
		q.attach(q.PathValue("topic")+".csv", "text/csv; charset=utf-8")
		f.w.Raw(csvColumns + "\n")
		f.write = writeRow
	case "excel", "excel-semicolon":
		q.attach(q.PathValue("topic")+".csv", "text/csv; charset=utf-8")
		table := excel(",")
		if format == "excel-semicolon" {
			table = ";"
		}
		f.w.Raw(table.header())
		f.write = table.writeRow
	default:
		return nil, fail(http.StatusUnprocessableEntity, "invalid format: got %.20q, want json, csv, excel or excel-semicolon", format)
	}
	result, err := q.console.searches.Run(q.Context(), o, f)
	if !f.w.Begun() && !f.flushed && err != nil {
		for _, name := range []string{"Content-Type", "Content-Disposition"} {
			q.call.Header().Del(name)
		}
		return nil, searchError(err)
	}
	if err == nil {
		err = f.w.Flush()
	}
	if e := q.undecoded.Load(); e != nil && !o.Filter.All() && e.Status() >= http.StatusInternalServerError {
		err = e // records may be missing
	}
	if err != nil || result.Late || len(result.Failed) > 0 {
		panic(http.ErrAbortHandler)
	}
	return streamed{}, nil
}

// file writes what a search finds. It is its Sink.
type file struct {
	q     *request
	w     *jsonstream.Writer
	write func(w *jsonstream.Writer, h *search.Hit, key, value part)
	// flushed is set once the response has begun.
	flushed bool
}

// Found implements search.Sink.
func (f *file) Found(h *search.Hit) error {
	defer guard.Mark(f.q.Context())()
	key, err := f.q.newPart(schemaid.Key(&h.Record))
	if err != nil {
		return err
	}
	value, err := f.q.newPart(schemaid.Value(&h.Record))
	if err != nil {
		return err
	}
	f.write(f.w, h, key, value)
	return cmp.Or(f.w.Err(), f.q.Context().Err())
}

// Progress implements search.Sink.
func (f *file) Progress(*search.Progress) error {
	f.flushed = true
	return cmp.Or(f.w.Flush(), f.q.call.FlushError())
}

// part is a key, a value or the value of a header. Its bytes are nil for null.
type part struct {
	bytes []byte
	text  bool
}

func plainPart(b []byte) part { return part{b, isText(b)} }

// newPart returns a key or value: as JSON if its schema can read it.
func (q *request) newPart(p schemaid.Part) (part, error) {
	if _, _, named := p.Schema(); named {
		release := guard.Mark(q.Context())
		text, _, ok := q.decodeValue(q.Context(), p)
		if release(); ok {
			return part{text, true}, guard.Reserve(q.Context(), len(text))
		}
	}
	return plainPart(p.Data), nil
}

// writeLine writes a message as a line of JSON. Keys and values that are objects or arrays are JSON in it, others text. Bytes that are no
// text are in base64, in members of their own.
func writeLine(w *jsonstream.Writer, h *search.Hit, key, value part) {
	w.Raw(`{"partition":`)
	w.Int(int64(h.Partition))
	w.Raw(`,"offset":`)
	w.Int(h.Offset)
	w.Raw(`,"time":"` + timeOf(h) + `"`)
	if key.bytes != nil {
		writeMember(w, "key", key)
	}
	if value.bytes == nil || !value.text {
		w.Raw(`,"value":null`)
	}
	if value.bytes != nil {
		writeMember(w, "value", value)
	}
	separator := `,"headers":[{`
	for _, header := range h.Headers {
		w.Raw(separator)
		separator = "},{"
		w.String(header.Key)
		if w.Raw(":"); isText(header.Value) {
			w.Text(header.Value)
		} else {
			w.Base64(header.Value)
		}
	}
	if len(h.Headers) > 0 {
		w.Raw("}]")
	}
	if slices.ContainsFunc(h.Headers, isAmbiguous) {
		w.Raw(`,"header_list":`)
		w.Headers(h.Headers)
	}
	w.Raw("}\n")
}

// isAmbiguous reports whether a header can't be told from another one when it is written as text.
func isAmbiguous(h record.Header) bool {
	return h.Value == nil || !isText(h.Value) || !utf8.ValidString(h.Key)
}

func writeMember(w *jsonstream.Writer, name string, p part) {
	if !p.text {
		w.Raw(`,"` + name + `_base64":`)
		w.Base64(p.bytes)
		return
	}
	if w.Raw(`,"` + name + `":`); len(p.bytes) > 0 && (p.bytes[0] == '{' || p.bytes[0] == '[') && json.Valid(p.bytes) {
		w.Compact(p.bytes)
	} else {
		w.Text(p.bytes)
	}
}

// timeOf returns a message's time. Producers may send any number, and RFC 3339 has only the years 0 to 9999.
func timeOf(h *search.Hit) string {
	first, end := time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC), time.Date(10_000, 1, 1, 0, 0, 0, 0, time.UTC)
	return time.UnixMilli(min(max(h.Timestamp, first.UnixMilli()), end.UnixMilli()-1)).UTC().Format(time.RFC3339Nano)
}
