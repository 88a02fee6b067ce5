package rest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"unicode/utf8"

	"github.com/troupe/troupe/gateway/http/jsonstream"
	kinds "github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/strictjson"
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

// The encodings say how a key or value stands in a body. Each format has its usual one; key_encoding and value_encoding name another.
const (
	asJSON   = "json"
	asText   = "text"
	asBase64 = "base64"
	asSchema = "schema" // the JSON of its schema
)

// usualEncoding returns the encoding of a format.
func usualEncoding(format string) string {
	switch format {
	case formatBinary:
		return asBase64
	case formatJSON:
		return asJSON
	}
	return asSchema
}

// isNull reports whether a member is null or absent.
func isNull(given []byte) bool { return len(given) == 0 || string(bytes.TrimSpace(given)) == "null" }

// store returns the bytes of a key or value that needs no schema.
func store(encoding string, given json.RawMessage) ([]byte, error) {
	if encoding == asJSON {
		var to bytes.Buffer
		if err := json.Compact(&to, given); err != nil {
			return nil, err
		}
		return to.Bytes(), nil
	}
	if given[0] != '"' {
		return nil, fmt.Errorf("got %.40s, want a string in %s", given, encoding)
	}
	var text string
	if err := strictjson.Decode(given, &text); err != nil {
		return nil, err
	}
	return decodeString(text, encoding)
}

// shown is a key or value as a response has it. Its bytes are nil for null.
type shown struct {
	bytes    []byte
	encoding string
}

// showJSON shows what is not JSON as showText does, so that such a record does not keep a consumer from the ones behind it.
func showJSON(stored []byte) shown {
	s := showText(stored)
	if s.encoding == asText && kinds.IsJSON(stored) {
		s.encoding = asJSON
	}
	return s
}

// showText shows bytes as text or, if they are not UTF-8, in base64.
func showText(stored []byte) shown {
	if utf8.Valid(stored) {
		return shown{stored, asText}
	}
	return shown{stored, asBase64}
}

// write writes a further member. It adds the encoding if that is not the usual one, or if a null of JSON would pass for Kafka's.
func (s shown) write(w *jsonstream.Writer, name, usual string, writeJSON func([]byte)) {
	w.Raw(`,"` + name + `":`)
	tell := s.encoding != usual
	switch {
	case s.bytes == nil:
		w.Raw("null")
		return
	case s.encoding == asText:
		w.Text(s.bytes)
	case s.encoding == asBase64:
		w.Base64(s.bytes)
	default:
		writeJSON(s.bytes)
		tell = tell || isNull(s.bytes)
	}
	if tell {
		w.Raw(`,"` + name + `_encoding":`)
		w.String(s.encoding)
	}
}
