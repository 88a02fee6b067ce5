package produce

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/troupe/troupe/cmd/troupe/schemaflag"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/gateway/schema/schemajson"
	"github.com/troupe/troupe/gateway/strictjson"
)

// jsonRecord is a line of `consume --json`. A raw member is nil if it is absent.
type jsonRecord struct {
	Topic     string             `json:"topic"`
	Partition *int32             `json:"partition"`
	Offset    *int64             `json:"offset"`
	Timestamp json.RawMessage    `json:"timestamp"`
	Headers   json.RawMessage    `json:"headers"`
	Framing   schemajson.Framing `json:"bytes_with_length"`

	Key             json.RawMessage `json:"key"`
	KeyBase64       *string         `json:"key_base64"`
	KeySchemaID     *int            `json:"key_schema_id"`
	KeySchemaGUID   *string         `json:"key_schema_guid"`
	KeyMessage      *string         `json:"key_message"`
	KeyStoredBase64 *string         `json:"key_stored_base64"`

	Value             json.RawMessage `json:"value"`
	ValueBase64       *string         `json:"value_base64"`
	ValueSchemaID     *int            `json:"value_schema_id"`
	ValueSchemaGUID   *string         `json:"value_schema_guid"`
	ValueMessage      *string         `json:"value_message"`
	ValueStoredBase64 *string         `json:"value_stored_base64"`
}

type jsonHeader struct {
	Key         json.RawMessage `json:"key"`
	KeyBase64   *string         `json:"key_base64"`
	Value       json.RawMessage `json:"value"`
	ValueBase64 *string         `json:"value_base64"`
}

// jsonPart has the members of a key or of a value, whose names begin with name.
type jsonPart struct {
	name                          string
	raw                           json.RawMessage
	schemaID                      *int
	base64, guid, message, stored *string
}

var exactNames = strictjson.Rules{ExactCase: true}

// isPrintedRecord reports whether a line is a record as `consume --json` prints it, or as the console downloads it with two more members.
func isPrintedRecord(line []byte) bool {
	var r jsonRecord
	err := strictjson.Unmarshal(line, &r, func(u strictjson.Unknown) error {
		if u.Name == "time" || u.Name == "header_list" {
			return nil
		}
		return errors.ErrUnsupported
	})
	return err == nil && r.Partition != nil && r.Offset != nil && (r.Value != nil || r.ValueBase64 != nil)
}

func (r *jsonRecord) key() jsonPart {
	return jsonPart{"key", r.Key, r.KeySchemaID, r.KeyBase64, r.KeySchemaGUID, r.KeyMessage, r.KeyStoredBase64}
}

func (r *jsonRecord) value() jsonPart {
	return jsonPart{"value", r.Value, r.ValueSchemaID, r.ValueBase64, r.ValueSchemaGUID, r.ValueMessage, r.ValueStoredBase64}
}

// isSet reports whether a member is present and not null.
func isSet(member json.RawMessage) bool { return member != nil && string(member) != "null" }

// time returns the zero time if there is none.
func (r *jsonRecord) time() (t time.Time, _ error) {
	// franz-go converts times to nanoseconds, which overflow in other years.
	if isSet(r.Timestamp) &&
		(t.UnmarshalJSON(r.Timestamp) != nil || t.Year() < 1678 || t.Year() > 2261 || t.Nanosecond()%int(time.Millisecond) != 0) {
		return t, fmt.Errorf("invalid timestamp: got %.80s, want a time as 2006-01-02T15:04:05.000Z, in whole milliseconds, and in the "+
			"years 1678 to 2261; remove it for a new time", r.Timestamp)
	}
	return t, nil
}

func (r *jsonRecord) headers() (headers []client.Header, _ error) {
	var all []json.RawMessage
	if isSet(r.Headers) && json.Unmarshal(r.Headers, &all) != nil {
		return nil, fmt.Errorf("invalid headers: got %.80s, want an array of objects with key and value", r.Headers)
	}
	for i, text := range all {
		h, err := parseJSONHeader(text)
		if err != nil {
			return nil, fmt.Errorf("header %d: %w", i+1, err)
		}
		headers = append(headers, h)
	}
	return headers, nil
}

func parseJSONHeader(text []byte) (client.Header, error) {
	var h jsonHeader
	if err := exactNames.Decode(text, &h); err != nil {
		return client.Header{}, err
	}
	if h.KeyBase64 != nil { // key then has the same name with replacement characters
		h.Key = nil
	}
	if !isSet(h.Key) && h.KeyBase64 == nil || h.Value == nil && h.ValueBase64 == nil {
		return client.Header{}, errors.New("want the members key and value")
	}
	key, keyErr := jsonPart{name: "key", raw: h.Key, base64: h.KeyBase64}.bytes("a string")
	value, valueErr := jsonPart{name: "value", raw: h.Value, base64: h.ValueBase64}.bytes("a string or null")
	return client.Header{Key: string(key), Value: value}, cmp.Or(keyErr, valueErr)
}

// bytes returns the contents of a part without a schema, which are text or base64, or nil if it has none.
func (p jsonPart) bytes(want string) ([]byte, error) {
	switch {
	case !isSet(p.raw):
		return decodeBase64(p.name+"_base64", p.base64)
	case p.base64 != nil:
		return nil, fmt.Errorf("both %s and %[1]s_base64 are set: remove one", p.name)
	case !bytes.HasPrefix(p.raw, []byte(`"`)):
		return nil, fmt.Errorf("invalid %s: got %.80s, want %s", p.name, p.raw, want)
	}
	text, ok := strictjson.Unquote(p.raw)
	if !ok {
		return nil, fmt.Errorf("invalid %s: got %.80s, want a string without unpaired surrogates", p.name, p.raw)
	}
	return text, nil
}

func decodeBase64(name string, text *string) ([]byte, error) {
	if text == nil {
		return nil, nil
	}
	data, err := base64.StdEncoding.DecodeString(*text)
	if err != nil {
		return nil, fmt.Errorf("invalid %s: got %.80q, want a string in base64", name, *text)
	}
	return data, nil
}

// schema returns the schema that the part names, without its framing, or nil.
func (p jsonPart) schema() (*schemaflag.PartSchema, error) {
	var s schemaflag.PartSchema
	switch {
	case p.schemaID != nil && p.guid != nil:
		return nil, fmt.Errorf("both %s_schema_id and %[1]s_schema_guid are set: remove one", p.name)
	case p.schemaID != nil:
		s.ID.Number = *p.schemaID
		if s.ID.Number < 1 || s.ID.Number > math.MaxInt32 {
			return nil, fmt.Errorf("invalid %s_schema_id: got %d, want an integer from 1 to 2147483647", p.name, s.ID.Number)
		}
	case p.guid != nil:
		s.ID.GUID, _ = schemaid.ParseGUID(*p.guid)
		if s.ID.GUID == (schemaid.GUID{}) {
			return nil, fmt.Errorf("invalid %s_schema_guid: got %.80q, want a UUID", p.name, *p.guid)
		}
	case p.message != nil:
		return nil, fmt.Errorf("%s_message needs %[1]s_schema_id", p.name)
	case p.stored != nil:
		return nil, fmt.Errorf("%s_stored_base64 needs %[1]s_schema_id", p.name)
	default:
		return nil, nil
	}
	if p.message != nil {
		s.Message = *p.message
	}
	return &s, nil
}
