package input

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"
)

type place struct {
	Topic     string `json:"topic" input:"required"`
	Partition int32  `json:"partition"`
}

type body struct {
	Items []struct {
		place
		Key   string          `json:"key"`
		Value json.RawMessage `json:"value" input:"main"`
	} `json:"items"`
	Configs map[string]string `json:"configs"`
	Reset   *string           `json:"auto.offset.reset"`
}

// outcome returns the error, else the warnings, else "ok".
func outcome(response http.Header, err error) string {
	switch {
	case err != nil:
		return "error: " + err.Error()
	case len(response) > 0:
		return "warning: " + strings.Join(response["Warning"], ", ")
	}
	return "ok"
}

func TestNoPartOfABodyIsLostWithoutNotice(t *testing.T) {
	item := func(members string) string { return `{"items":[{"topic":"t"},{"topic":"t",` + members + `}]}` }
	for text, want := range map[string]string{
		"\ufeff {}\r\n":                      "ok",
		"null":                               "ok",
		item(`"Value":{"a":1,"a":"\ud800"}`): "ok",
		item(`"key":"\ud83d\ude00 \\ud800 \"\\"`):          "ok",
		item(`"value":1,"note":2`):                         `warning: 299 - "ignored the member items[1].note,`,
		item(`"value":1,"key":"a","keys":2`):               `warning: 299 - "ignored the member items[1].keys,`,
		`{"\u00e5\n":1}`:                                   `warning: 299 - "ignored the member ??,`,
		item(`"data":1`):                                   "error: unknown member items[1].data: did you mean value?",
		item(`"value":1,"kye":"a"`):                        "error: unknown member items[1].kye: did you mean key?",
		item(`"value":1,"partition_id":1`):                 "error: unknown member items[1].partition_id: did you mean partition?",
		`{"autoOffsetReset":"earliest"}`:                   "error: unknown member autoOffsetReset: did you mean auto.offset.reset?",
		item(`"value":1,"VALUE":2`):                        "error: member items[1].value is given twice",
		`{"configs":{"a":"1","a":"2"}}`:                    "error: member configs.a is given twice",
		`{"configs":{"a":null}}`:                           "error: configs.a is null",
		`{"items":[null]}`:                                 "error: items[0] is null",
		`{"items":[{}]}`:                                   "error: member items[0].topic is missing",
		`{"items":[{"topic":null}]}`:                       "error: member items[0].topic is missing",
		item(`"key":"\ud83d"`):                             "error: the string items[1].key has half of a surrogate pair",
		item(`"key":"\ude00\ud83d\ude00"`):                 "error: the string items[1].key has half of a surrogate pair",
		item(`"key":"\\ufffd \uD83D\u0041"`):               "error: the string items[1].key has half of a surrogate pair",
		item(`"key":"\ufffd \uD83D\uDE00 \\ud800 \ud7ff"`): "ok",
		item(`"partition":1.5`):                            "error: member partition: got number 1.5, want a value of type int32",
		"[]":                                               "error: got array, want an object",
		"{}\n{}":                                           "error: it is not JSON at byte 4",
		" \n":                                              "error: it is empty",
		"{\"a\":\"K\xf6ln\"}":                              "error: it is not UTF-8: send it uncompressed, and convert it",
		"\xff\xfe{\x00}\x00":                               "error: it is not UTF-8: send it uncompressed, and convert it",
		"\x00{\x00}":                                       "error: it is not UTF-8: send it uncompressed, and convert it",
		"{\x00}\x00":                                       "error: it is not UTF-8: send it uncompressed, and convert it",
		"\x1f\x8b\x08":                                     "error: it is not UTF-8: send it uncompressed, and convert it",
	} {
		response := http.Header{}
		if got := outcome(response, Decode(response, []byte(text), new(body))); !strings.HasPrefix(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestWarningsOfAResponseAreFew(t *testing.T) {
	response := http.Header{}
	long := `"` + strings.Repeat("x", 1000) + `":1,`
	err := Decode(response, []byte("{"+strings.Repeat(long, 100)+`"a":1,"b":1,"c":1,"d":1,"e":1}`), new(body))
	if got := outcome(response, err); len(response["Warning"]) != listed || len(got) > 1000 {
		t.Errorf("got %s, want %d short warnings", got, listed)
	}
}

func TestNoParameterIsLostWithoutNotice(t *testing.T) {
	for query, want := range map[string]string{
		"":                    "ok",
		"key=a%3B7&key=a%3B7": "ok",
		"find=a&find=b":       "ok",
		"_=1700000000":        `warning: 299 - "ignored the unknown parameter _"`,
		"key=ann;7":           "error: invalid query: invalid semicolon",
		"key=100%":            "error: invalid query: invalid URL escape",
		"key=a&key=b":         `error: invalid parameter key: got "a" and "b"`,
		"Key=a":               `error: unknown parameter "Key": did you mean key?`,
		"fnid=a":              `error: unknown parameter "fnid": did you mean find?`,
	} {
		response := http.Header{}
		if got := outcome(response, CheckQuery(response, &url.URL{RawQuery: query}, "key", "find...")); !strings.HasPrefix(got, want) {
			t.Errorf("%q: got %s, want %s", query, got, want)
		}
	}
	response := http.Header{}
	if got := outcome(response, CheckQuery(response, &url.URL{RawQuery: "a;b"})); !strings.HasPrefix(got, "warning") {
		t.Errorf("for a request without parameters: got %s, want a warning", got)
	}
}

func TestLenientDecodingRejectsOnlyWhatWouldBeGarbled(t *testing.T) {
	for text, want := range map[string]string{
		`{"items":[null]}`:               "ok",
		`{"itmes":[]}`:                   `warning: 299 - "ignored the member itmes,`,
		`{"items":[],"items":[]}`:        `warning: 299 - "member items is given twice`,
		"{}\x00":                         `warning: 299 - "ignored what follows`,
		"\ufeff{}\n}":                    `warning: 299 - "ignored what follows`,
		`{"auto.offset.reset":"\ud83d"}`: "error: the string auto.offset.reset has half",
		"\n{,}":                          "error: it is not JSON at byte 3: line 2, column 2",
	} {
		response := http.Header{}
		if got := outcome(response, DecodeLeniently(response, []byte(text), new(body))); !strings.HasPrefix(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}
