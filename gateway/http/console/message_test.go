package console

import (
	"encoding/csv"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/http/console/search"
	"github.com/troupe/troupe/gateway/http/jsonstream"
	"github.com/troupe/troupe/wal/record"
)

func TestSpreadsheetsTakeNoCellForAFormula(t *testing.T) {
	for text, want := range map[string]string{
		"": "", "plain": "plain", "=1+1": "'=1+1", "+1": "'+1", "-1": "'-1", "@SUM(A1)": "'@SUM(A1)", "\t=1": "'\t=1", "\r=1": "'\r=1",
		"a=1": "a=1",
	} {
		row, err := csv.NewReader(strings.NewReader(saved(csvTable{}.writeRow, record.Record{Value: []byte(text)}))).Read()
		if err != nil || row[4] != want {
			t.Errorf("%q: got the row %q and error %v, want the value %q", text, row, err, want)
		}
	}
}

// saved returns a record as a download has it.
func saved(write func(*jsonstream.Writer, *search.Hit, part, part), r record.Record) string {
	var text strings.Builder
	w := jsonstream.New(&text)
	defer w.Release()
	write(w, &search.Hit{Record: r}, plainPart(r.Key), plainPart(r.Value))
	_ = w.Flush() // a Builder has no errors
	return text.String()
}

func TestDownloadsKeepTheirFormats(t *testing.T) {
	const line, row = `{"partition":0,"offset":0,"time":"1970-01-01T00:00:00Z",`, "0,0,1970-01-01T00:00:00Z,"
	for _, c := range []struct {
		record.Record
		line, row string
	}{
		{record.Record{}, `"value":null}`, ",,"},
		{record.Record{Key: []byte{}, Value: []byte(" <a>")}, `"key":"","value":" <a>"}`, `," <a>",`},
		{record.Record{Key: []byte("7"), Value: []byte(`{"a": 1}`)}, `"key":"7","value":{"a":1}}`, `7,"{""a"": 1}",`},
		{record.Record{Key: []byte{0}, Value: []byte{0xf8}}, `"key_base64":"AA==","value":null,"value_base64":"+A=="}`, `AA==,'+A==,`},
		{record.Record{Headers: []record.Header{{Key: "a"}, {Key: "b", Value: []byte{1}}}},
			`"value":null,"headers":[{"a":""},{"b":"AQ=="}],"header_list":[{"key":"a","value":null},{"key":"b","value":"AQ=="}]}`,
			",,\"a: \nb: AQ==\""},
	} {
		if got, want := saved(writeLine, c.Record), line+c.line+"\n"; got != want {
			t.Errorf("got the line %s, want %s", got, want)
		}
		if got, want := saved(csvTable{}.writeRow, c.Record), row+c.row+"\n"; got != want {
			t.Errorf("got the row %q, want %q", got, want)
		}
	}
}

func TestTextIsCutBetweenCharacters(t *testing.T) {
	for _, c := range []struct {
		text, want string
		limit      int
	}{{"aå", "a", 2}, {"aå", "aå", 3}, {"a😀b", "a", 4}, {"a😀b", "a😀", 5}, {"abc", "ab", 2}, {"", "", 2}, {"å", "", 1}} {
		if got := string(cutText([]byte(c.text), c.limit)); got != c.want {
			t.Errorf("%q with at most %d bytes: got %q, want %q", c.text, c.limit, got, c.want)
		}
	}
}

func TestDataWithoutTextIsShownAsBytes(t *testing.T) {
	if plainData(nil, 0) != nil {
		t.Error("null: got data, want none")
	}
	for in, isText := range map[string]bool{"": true, "a\tb\n": true, "å": true, "\x00": false, "a\xff": false} {
		if got := plainData([]byte(in), len(in)); got.Text != in && isText || (got.Bytes != nil) == isText {
			t.Errorf("%q: got text %q and bytes %v, want that it is text: %v", in, got.Text, got.Bytes, isText)
		}
	}
}

func TestSearchReadsAllChosenPartitionsOrFails(t *testing.T) {
	for _, c := range []struct {
		query string
		count int
		want  []int32
		error string
	}{
		{query: "find=key:k", count: 3, want: []int32{0, 1, 2}},
		{query: "find=key:k&partition=7", count: 30, want: []int32{7}},
		{query: "find=key:k&partition=500-502", count: 503, want: []int32{500, 501, 502}},
		{query: "find=key:k", count: 501, error: "partition=0-499"},
		{query: "partition=all", count: 501, error: "partition=0-499"},
		{query: "partition=0-500", count: 501, error: "partition=0-499"},
	} {
		given, _ := url.ParseQuery(c.query)
		got, err := partitionsFor(given, c.count)
		if !slices.Equal(got, c.want) || err != nil && !strings.Contains(err.Error(), c.error) {
			t.Errorf("%s with %d partitions: got %v and error %v, want %v and error %q", c.query, c.count, got, err, c.want, c.error)
		}
	}
	for _, missing := range []string{"30", "-1", "x", "", "0-30", "2-1", "1-", "0--1"} {
		if _, err := partitionsFor(url.Values{"partition": {missing}}, 30); err == nil {
			t.Errorf("partition %q of 30: got no error", missing)
		}
	}
}
