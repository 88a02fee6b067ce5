package consume

import (
	"bufio"
	"bytes"
	"testing"
	"time"

	"github.com/troupe/troupe/cmd/troupe/position"
	"github.com/troupe/troupe/gateway/client"
)

var full = &client.Message{
	Topic: "orders", Partition: 2, Offset: 41, Time: time.UnixMilli(1700000000123),
	Key: []byte("k"), Value: []byte("value"), Headers: []client.Header{{Key: "a", Value: []byte("1")}, {Key: "b", Value: nil}},
}

func printed(f recordFormat, r *client.Message) string {
	var out bytes.Buffer
	w := bufio.NewWriter(&out)
	f(w, r)
	w.Flush()
	return out.String()
}

func TestFormats(t *testing.T) {
	nulls := &client.Message{Topic: "t"}
	for _, c := range []struct {
		format string
		r      *client.Message
		want   string
	}{
		{`%v\n`, full, "value\n"},
		{`%t %p %o %k=%v`, full, "orders 2 41 k=value"},
		{`%T %D`, full, "1700000000123 2023-11-14T22:13:20.123Z"},
		{`%h`, full, "a=1,b="},
		{`%K %V`, full, "1 5"},
		{`%k/%v/%K/%V`, nulls, "NULL/NULL/-1/-1"},
		{`100%% \t|\\|\x41|\0|`, full, "100% \t|\\|A|\x00|"},
		{"", full, ""},
	} {
		f, err := ParseFormat(c.format, "NULL")
		if err != nil {
			t.Errorf("%q: %v", c.format, err)
			continue
		}
		if got := printed(f, c.r); got != c.want {
			t.Errorf("%q prints %q, want %q", c.format, got, c.want)
		}
	}
}

func TestBadFormatsAreRefused(t *testing.T) {
	for _, format := range []string{`%`, `%q`, `\`, `\q`, `\x4`, `\xzz`} {
		if _, err := ParseFormat(format, ""); err == nil {
			t.Errorf("%q is taken", format)
		}
	}
}

func TestJSONLines(t *testing.T) {
	const want = `{"topic":"orders","partition":2,"offset":41,"timestamp":"2023-11-14T22:13:20.123Z","key":"k","value":"value","headers":[{"key":"a","value":"1"},{"key":"b","value":null}]}` + "\n"
	if got := printed(jsonLine, full); got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
	raw := &client.Message{Topic: "t", Time: time.UnixMilli(0), Value: []byte{0xff, 0xfe}}
	const wantRaw = `{"topic":"t","partition":0,"offset":0,"timestamp":"1970-01-01T00:00:00.000Z","key":null,"value":null,"value_base64":"//4="}` + "\n"
	if got := printed(jsonLine, raw); got != wantRaw {
		t.Errorf("%s\nwant %s", got, wantRaw)
	}
}

func TestWhereToBegin(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	at := func(t time.Time) position.Position { return position.Position{Time: &t} }
	offset := int64(42)
	for _, c := range []struct {
		text string
		want position.Position
	}{
		{"start", position.Position{}},
		{"end", position.Position{End: true}},
		{"42", position.Position{Offset: &offset}},
		{"15m", at(now.Add(-15 * time.Minute))},
		{"-1h", at(now.Add(-time.Hour))},
		{"2026-01-01T00:00:00Z", at(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))},
	} {
		got, err := position.Parse(c.text, now)
		same := err == nil && got.End == c.want.End && (got.Offset == nil) == (c.want.Offset == nil) &&
			(got.Time == nil) == (c.want.Time == nil)
		same = same && (got.Offset == nil || *got.Offset == *c.want.Offset) && (got.Time == nil || got.Time.Equal(*c.want.Time))
		if !same {
			t.Errorf("%q: %+v, %v; want %+v", c.text, got, err, c.want)
		}
	}
	for _, text := range []string{"", "-1", "yesterday", "2026-01-01"} {
		if _, err := position.Parse(text, now); err == nil {
			t.Errorf("%q is taken", text)
		}
	}
}
