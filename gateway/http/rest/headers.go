package rest

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/http/input"
	"github.com/troupe/troupe/gateway/http/jsonstream"
	"github.com/troupe/troupe/gateway/strictjson"
	"github.com/troupe/troupe/wal/record"
)

// Header is a header of a record. Value is in base64, and so is a key that is not UTF-8, which KeyEncoding says.
type Header struct {
	Key         string  `json:"key" input:"required"`
	KeyEncoding string  `json:"key_encoding,omitempty"`
	Value       *string `json:"value" input:"main"`
}

// headerList is an array of Header in a request. It is decoded later, as the cost of a body counts only its records.
type headerList struct{ json.RawMessage }

// headerCopies is the memory for headers on their way to the leader, as a multiple of their JSON.
const headerCopies = 16

// decodeHeaders returns the headers of a record in the request.
func (q *request) decodeHeaders(given headerList) (all []record.Header, err error) {
	if isNull(given.RawMessage) {
		return nil, nil
	}
	if err := guard.Reserve(q.Context(), headerCopies*len(given.RawMessage)); err != nil {
		return nil, err
	}
	list := gjson.ParseBytes(given.RawMessage)
	if !list.IsArray() && strings.Trim(list.Raw, "{ \t\r\n}") != "" {
		return nil, fmt.Errorf(`got %.40s, want [{"key": "…", "value": "in base64"}]; send what /events has returned as "events", not `+
			`as "records"`, list.Raw)
	}
	for _, element := range list.ForEach {
		h, err := q.decodeHeader(element)
		if err != nil {
			return nil, fmt.Errorf("header %d: %w", len(all), err)
		}
		all = append(all, h)
	}
	return all, nil
}

func (q *request) decodeHeader(element gjson.Result) (h record.Header, err error) {
	if !element.IsObject() {
		return h, errors.New(`want {"key": "…", "value": "in base64"}`)
	}
	var given Header
	if err := input.Decode(q.call.Header(), []byte(element.Raw), &given); err != nil {
		return h, err
	}
	key, err := decodeString(given.Key, cmp.Or(given.KeyEncoding, asText))
	if h.Key = string(key); err == nil && given.Value != nil {
		h.Value, err = decodeString(*given.Value, asBase64)
	}
	return h, err
}

// headerObject has the headers of an event in a request: an object of texts. It is decoded later, like headerList.
type headerObject struct{ json.RawMessage }

// objectCopies is like headerCopies. A header has less JSON in an object, and is decoded into a map first.
const objectCopies = 3 * headerCopies

// decodeHeaderObject returns the headers of an event in the request, sorted by key.
func (q *request) decodeHeaderObject(given headerObject) ([]record.Header, error) {
	if isNull(given.RawMessage) {
		return nil, nil
	}
	if err := guard.Reserve(q.Context(), objectCopies*len(given.RawMessage)); err != nil {
		return nil, err
	}
	var texts map[string]string
	if err := strictjson.Decode(given.RawMessage, &texts); err != nil {
		return nil, err
	}
	all := make([]record.Header, 0, len(texts))
	for key, text := range texts {
		all = append(all, record.Header{Key: key, Value: append([]byte{}, text...)})
	}
	slices.SortFunc(all, func(a, b record.Header) int { return strings.Compare(a.Key, b.Key) })
	return all, nil
}

// decodeString returns the bytes of a string that is text or in base64. They are never nil.
func decodeString(s, encoding string) ([]byte, error) {
	switch encoding {
	case asText:
		return append([]byte{}, s...), nil
	case asBase64:
		b, err := base64.StdEncoding.AppendDecode([]byte{}, []byte(s))
		if err != nil {
			return nil, fmt.Errorf("%.40q is not in base64", s)
		}
		return b, nil
	}
	return nil, fmt.Errorf("invalid encoding: got %.40q, want %s or %s", encoding, asText, asBase64)
}

// fitsObject reports whether writeHeaderObject loses nothing of the headers, not even their order.
func fitsObject(headers []record.Header) bool {
	for i, h := range headers {
		if h.Value == nil || !utf8.Valid(h.Value) || !utf8.ValidString(h.Key) || i > 0 && headers[i-1].Key >= h.Key {
			return false
		}
	}
	return true
}

// writeHeaderObject writes headers as an object, sorted by key. Of those with the same key, the last one counts. A value is text or, if
// it is not UTF-8, in base64.
func writeHeaderObject(w *jsonstream.Writer, headers []record.Header) {
	order := make([]int32, len(headers)) // a tenth of what the headers take
	for i := range order {
		order[i] = int32(i)
	}
	slices.SortFunc(order, func(a, b int32) int {
		return cmp.Or(strings.Compare(headers[a].Key, headers[b].Key), cmp.Compare(b, a))
	})
	separator := "{"
	for _, i := range slices.CompactFunc(order, func(a, b int32) bool { return headers[a].Key == headers[b].Key }) {
		w.Raw(separator)
		separator = ","
		w.String(headers[i].Key)
		if w.Raw(":"); utf8.Valid(headers[i].Value) {
			w.Text(headers[i].Value)
		} else {
			w.Base64(headers[i].Value)
		}
	}
	w.Raw("}")
}
