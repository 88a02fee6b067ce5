package console

import (
	"cmp"
	"encoding/hex"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/troupe/troupe/gateway/http/console/search"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/http/jsonstream"
	"github.com/troupe/troupe/gateway/http/registry/serde"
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

// download answers with what a search finds as a file: JSON lines or, with another format, a table. Its summary follows in a trailer.
// With summary=true it is also the last line, as browsers can't read trailers. Without that line, an answer that can't be completed
// ends as a broken one, so that nobody takes the file for complete.
func download(q *request) (any, error) {
	given := q.URL.Query()
	withMessages, err := flag(given, "readable")
	if err != nil {
		return nil, err
	}
	// Files for Excel are read by people, who can't decode the bytes of a decimal.
	readable := withMessages || !given.Has("readable") && strings.HasPrefix(given.Get("format"), "excel")
	o, err := q.newSearch(defaultDownload, maxDownload, !readable)
	if err != nil {
		return nil, err
	}
	f := &file{q: q, w: jsonstream.New(q.call), readable: readable}
	defer f.w.Release()
	withSummary, err := flag(given, "summary")
	if err != nil {
		return nil, err
	}
	q.call.Stream(writeTimeout)
	if err := f.begin(given.Get("format"), withMessages); err != nil {
		return nil, err
	}
	o.Time, o.Sized = downloadTime, func(total int64) { warnOfLimit(q.call.Header(), total, o.Limit) }
	q.call.Header().Set("Trailer", summaryTrailer)
	result, err := q.console.searches.Run(q.Context(), o, f)
	if !f.w.Begun() && !f.flushed && err != nil {
		for _, name := range []string{"Content-Type", "Content-Disposition", "Trailer"} {
			q.call.Header().Del(name)
		}
		return nil, searchError(err)
	}
	broken := err != nil || result.Late || len(result.Failed) > 0 || q.decoding.unavailable.Load() && !o.Filter.All()
	text := f.summarize(result, err)
	if withSummary {
		f.w.Raw(`{"summary":` + text + "}\n")
	}
	if q.Context().Err() != nil || f.w.Flush() != nil || broken && !withSummary {
		panic(http.ErrAbortHandler)
	}
	_ = q.call.FlushError() // sends the header, which would otherwise get the trailer too; it fails only if the client is gone
	q.call.Header().Set(summaryTrailer, text)
	return streamed{}, nil
}

// flag returns a parameter that is true or false.
func flag(given url.Values, name string) (bool, error) {
	text := given.Get(name)
	if given.Has(name) && text != "true" && text != "false" {
		return false, fail(http.StatusUnprocessableEntity, "invalid %s: got %.20q, want true or false", name, text)
	}
	return text == "true", nil
}

// file writes what a search finds. It is its Sink.
type file struct {
	q     *request
	w     *jsonstream.Writer
	write func(w *jsonstream.Writer, h *search.Hit, key, value part)
	// readable selects that rendering of the schemas, and forExcel is set if cells are cut.
	readable, forExcel bool
	// flushed is set once the response has begun.
	flushed bool
	summary summary
}

// begin chooses the format, and writes the names of its columns.
func (f *file) begin(format string, withMessages bool) error {
	topic := f.q.PathValue("topic")
	switch format {
	case "", "json":
		f.q.attach(topic+".jsonl", "application/x-ndjson")
		f.write = writeLine
	case "csv":
		f.q.attach(topic+".csv", "text/csv; charset=utf-8")
		f.w.Raw(columnNames(withMessages) + "\n")
		f.write = csvTable{withMessages}.writeRow
	case "excel", "excel-semicolon":
		f.q.attach(topic+".csv", "text/csv; charset=utf-8")
		separator := excel(",")
		if format == "excel-semicolon" {
			separator = ";"
		}
		table := excelTable{separator, withMessages}
		f.w.Raw(table.header())
		f.write, f.forExcel = table.writeRow, true
	default:
		return fail(http.StatusUnprocessableEntity, "invalid format: got %.20q, want json, csv, excel or excel-semicolon", format)
	}
	return nil
}

// Found implements search.Sink.
func (f *file) Found(h *search.Hit) error {
	defer guard.Mark(f.q.Context())()
	key, err := f.q.decoding.keys.newPart(schemaid.Key(&h.Record), f.readable)
	if err != nil {
		return err
	}
	value, err := f.q.decoding.values.newPart(schemaid.Value(&h.Record), f.readable)
	if err != nil {
		return err
	}
	f.write(f.w, h, key, value)
	f.summary.Records++
	if key.undecoded || value.undecoded {
		f.summary.AsStored++
	}
	if f.forExcel && slices.ContainsFunc(cells(h, key, value, false), exceedsExcelCell) {
		f.summary.Shortened++
	}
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
	// form is how JSON lines have the text.
	form form
	// message is the name of a Protobuf message.
	message string
	// undecoded is set if the schema or the format could not read the bytes.
	undecoded bool
}

type form int

const (
	// documentAsJSON is JSON for an object or an array, and otherwise a string.
	documentAsJSON form = iota
	alwaysJSON
	alwaysString
)

func plainPart(b []byte) part { return part{bytes: b, text: isText(b)} }

// newPart returns a key or value: as JSON if its schema or format can read it. Bytes that the format can't read stay without a loss.
func (d *decoder) newPart(p schemaid.Part, readable bool) (part, error) {
	ctx := d.q.Context()
	release := guard.Mark(ctx)
	decoded, err := d.decode(ctx, p, readable)
	release()
	d.remember(ctx, err)
	switch {
	case err == nil && decoded.Type == "":
		return part{bytes: decoded.JSON, text: true, form: alwaysJSON}, nil
	case err == nil:
		one := part{bytes: decoded.JSON, text: true, message: decoded.Message}
		if readable {
			one.form = alwaysJSON
		}
		return one, guard.Reserve(ctx, len(one.bytes))
	case !errors.Is(err, serde.ErrNoSchema):
		return part{bytes: p.Data, text: len(p.Data) == 0 || !d.format.IsBinary() && isText(p.Data), undecoded: true}, nil
	case d.format == search.Text:
		return part{bytes: p.Data, text: utf8.Valid(p.Data), form: alwaysString}, nil
	case d.format == search.Hex && len(p.Data) > 0:
		if err := guard.Reserve(ctx, hex.EncodedLen(len(p.Data))); err != nil {
			return part{}, err
		}
		return part{bytes: hex.AppendEncode(nil, p.Data), text: true}, nil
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
	w.Raw(`,"` + name + `":`)
	if p.form == alwaysJSON || p.form == documentAsJSON && isDocument(p.bytes) {
		w.Compact(p.bytes)
	} else {
		w.Text(p.bytes)
	}
	if p.message != "" {
		w.Raw(`,"` + name + `_message":`)
		w.String(p.message)
	}
}

// timeOf returns a message's time. Producers may send any number, and RFC 3339 has only the years 0 to 9999.
func timeOf(h *search.Hit) string {
	first, end := time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC), time.Date(10_000, 1, 1, 0, 0, 0, 0, time.UTC)
	return time.UnixMilli(min(max(h.Timestamp, first.UnixMilli()), end.UnixMilli()-1)).UTC().Format(time.RFC3339Nano)
}
