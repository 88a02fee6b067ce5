package rest

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"slices"
	"unicode/utf8"

	"github.com/troupe/troupe/gateway/http/jsonstream"
	kinds "github.com/troupe/troupe/gateway/http/registry/schema"
)

// The formats of keys and values in bodies with records.
const (
	formatBinary = "binary" // text in base64
	formatJSON   = "json"   // any JSON, which is stored as it was sent, without spaces
)

// schemaFormats are the formats with schemas in the registry, by the type of these.
var schemaFormats = map[string]kinds.Type{"avro": kinds.Avro, "jsonschema": kinds.JSON, "protobuf": kinds.Protobuf}

// formats are all of them.
var formats = []string{formatJSON, formatBinary, "avro", "jsonschema", "protobuf"}

// checkFormat returns an error if the API does not have a format of records.
func (a *API) checkFormat(format string) error {
	if slices.Contains(formats, format) && (schemaFormats[format] == "" || a.o.Schemas != nil) {
		return nil
	}
	return fail(http.StatusUnsupportedMediaType, "records as %.40q are not supported: send them as %s or %s", format,
		typeOf(formatJSON), typeOf(formatBinary))
}

// typesOfFormats returns the content types of all formats.
func typesOfFormats() []string {
	var all []string
	for _, f := range formats {
		all = append(all, typeOf(f))
	}
	return all
}

// typeOf returns the content type of bodies with records in a format.
func typeOf(format string) string { return typePrefix + format + typeSuffix }

// store returns the bytes of a key or value. Null, and one that is missing, is Kafka's null.
func store(format string, given json.RawMessage) ([]byte, error) {
	if len(given) == 0 || string(given) == "null" {
		return nil, nil
	}
	if format == formatJSON {
		var to bytes.Buffer
		if err := json.Compact(&to, given); err != nil {
			return nil, err
		}
		return to.Bytes(), nil
	}
	var text string
	if err := json.Unmarshal(given, &text); err != nil {
		return nil, fail(codeBadRecord, "%.40s is no text in base64", given)
	}
	raw, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil, fail(codeBadRecord, "%.40q is not in base64", text)
	}
	return append([]byte{}, raw...), nil
}

// writeStored writes a key or value. What is not JSON is written as text and, if it is no text either, in base64, so that such a
// record does not keep a consumer from the ones behind it.
func writeStored(w *jsonstream.Writer, format string, stored []byte) {
	switch {
	case stored == nil:
		w.Raw("null")
	case format != formatJSON:
		w.Base64(stored)
	case json.Valid(stored):
		w.RawBytes(stored)
	default:
		writeText(w, stored)
	}
}

// writeText writes bytes as text or, if they are none, in base64.
func writeText(w *jsonstream.Writer, b []byte) {
	if utf8.Valid(b) {
		w.Text(b)
	} else {
		w.Base64(b)
	}
}
