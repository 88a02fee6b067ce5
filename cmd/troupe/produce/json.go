package produce

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/schemaflag"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/gateway/schema/schemajson"
)

// jsonExpansion is how many times longer than a batch a line of JSON may be, with its escapes and field names.
const jsonExpansion = 64

// The members of decodedRecord and of shownHeader.
var (
	recordMembers = []string{"topic", "partition", "offset", "timestamp", "headers", "bytes_with_length",
		"key", "key_base64", "key_schema_id", "key_schema_guid", "key_message", "key_stored_base64",
		"value", "value_base64", "value_schema_id", "value_schema_guid", "value_message", "value_stored_base64"}
	headerMembers = []string{"key", "key_base64", "value", "value_base64"}
)

// jsonInput reads the records that `consume --json` prints.
type jsonInput struct {
	format        string
	keepPartition bool
	topic         string

	access *schemaflag.Registry
	// encoder has no registry until a record names a schema.
	encoder  schemaflag.Reencoder
	decoders map[schemajson.Framing]*schemajson.Decoder
}

func (j *jsonInput) addFlags(c *cobra.Command, access *schemaflag.Registry) {
	j.access = access
	c.Flags().StringVar(&j.format, "input-format", "text", "the `FORMAT` of a line: text, or json for a record as consume --json prints it")
	c.Flags().BoolVar(&j.keepPartition, "keep-partition", false, "with --input-format json, use the partition in each line")
	c.MarkFlagsMutuallyExclusive("keep-partition", "partition")
}

func (j *jsonInput) chosen() bool { return j.format == "json" }

// check validates the flags.
func (j *jsonInput) check(c *cobra.Command) error {
	switch {
	case j.format != "text" && !j.chosen():
		return cli.Misusef("invalid --input-format: got %q, want text or json", j.format)
	case j.keepPartition && !j.chosen():
		return cli.Misusef("--keep-partition needs --input-format json")
	case !j.chosen():
		return nil
	}
	for _, name := range []string{"key", "key-separator", "null", "whole", "schema", "key-schema", "message", "key-message",
		"bytes-with-length"} {
		if c.Flags().Changed(name) {
			return cli.Misusef("--%s has no effect with --input-format json, where each line has its key, value and schemas", name)
		}
	}
	return nil
}

func (j *jsonInput) close() {
	if j.encoder.Registry != nil {
		j.encoder.Registry.Close()
	}
}

// looksLikeRecord reports whether a line is probably one of `consume --json`.
func looksLikeRecord(line []byte) bool {
	m := parseMembers(line, recordMembers)
	return m.err == nil && m.has("partition") && m.has("offset") && m.values["value"] != nil
}

// looksLikeDownload reports whether a line is probably one of the console's download.
func looksLikeDownload(line []byte) bool {
	m := parseMembers(line, append([]string{"time", "header_list"}, recordMembers...))
	return m.err == nil && m.has("partition") && m.has("offset") && m.has("time")
}

// record converts a line into a record. It ignores the topic and the offset.
func (j *jsonInput) record(ctx context.Context, line []byte) (*client.Message, error) {
	m := parseMembers(line, recordMembers)
	r := &client.Message{}
	m.read("topic", new(string), "a string")
	m.read("offset", new(int64), "an integer")
	if !m.read("partition", &r.Partition, "an integer") && j.keepPartition {
		m.fail(errors.New("the member partition is missing, which --keep-partition needs"))
	}
	r.Time, r.Headers = readTimestamp(m), readHeaders(m)
	if m.values["value"] == nil && !m.has("value_base64") {
		m.fail(errors.New(`the member value is missing; a tombstone has "value":null`))
	}
	r.Key = j.readPart(ctx, m, "key", r, schemaid.KeyHeader)
	r.Value = j.readPart(ctx, m, "value", r, schemaid.ValueHeader)
	return r, m.err
}

// readTimestamp returns the zero time if there is none.
func readTimestamp(m *jsonMembers) (t time.Time) {
	const want = "a time as 2006-01-02T15:04:05.000Z, in whole milliseconds, and in the years 1678 to 2261; remove it for a new time"
	// franz-go converts times to nanoseconds, which overflow in other years.
	if m.read("timestamp", &t, want) && (t.Year() < 1678 || t.Year() > 2261 || t.Nanosecond()%int(time.Millisecond) != 0) {
		m.invalid("timestamp", want)
	}
	return t
}

func readHeaders(m *jsonMembers) (headers []client.Header) {
	var all []json.RawMessage
	m.read("headers", &all, "an array of objects with key and value")
	for i, text := range all {
		h := parseMembers(text, headerMembers)
		if h.has("key_base64") { // key then has the same name with replacement characters
			delete(h.values, "key")
		}
		key, value := h.textOrBase64("key", "a string"), h.textOrBase64("value", "a string or null")
		if key == nil || h.values["value"] == nil && value == nil {
			h.fail(errors.New("want the members key and value"))
		}
		if h.err != nil {
			m.fail(fmt.Errorf("header %d: %w", i+1, h.err))
		}
		headers = append(headers, client.Header{Key: string(key), Value: value})
	}
	return headers
}

// readPart returns the key or the value of r, whose headers were read.
func (j *jsonInput) readPart(ctx context.Context, m *jsonMembers, name string, r *client.Message, headerName string) []byte {
	s, named := readPartSchema(m, name)
	if !named {
		return m.textOrBase64(name, "a string or null; other JSON needs "+name+"_schema_id")
	}
	if m.values[name] == nil || m.has(name+"_base64") {
		m.fail(fmt.Errorf("a %s with a schema must be JSON in the member %[1]s, without %[1]s_base64", name))
	}
	stored := m.base64(name + "_stored_base64")
	if m.err != nil {
		return nil
	}
	if j.encoder.Registry == nil {
		j.encoder.Registry, m.err = j.access.Connect(ctx)
		if m.err != nil {
			return nil
		}
	}
	header, _ := r.Header(headerName)
	data, err := j.encoder.Encode(ctx, s, header, m.values[name])
	if err == nil {
		err = j.encoder.CheckPlainText(ctx, j.topic+"-"+name, s)
	}
	if err != nil {
		err = fmt.Errorf("can't encode the %s: %w", name, j.access.Explain(err))
		if m.has("offset") { // consume has printed it, and decodes more than can be encoded
			err = fmt.Errorf("%w; to copy records unchanged, run consume without --decode", err)
		}
		m.fail(err)
		return nil
	}
	if stored != nil && j.isSame(ctx, schemaid.Part{Data: stored, Header: header}, s.Framing, data) {
		return stored
	}
	return data
}

func readPartSchema(m *jsonMembers, name string) (s schemaflag.PartSchema, named bool) {
	id, guid := name+"_schema_id", name+"_schema_guid"
	const wantID, wantGUID = "an integer from 1 to 2147483647", "a UUID"
	if m.read(id, &s.Id.Number, wantID) && (s.Id.Number < 1 || s.Id.Number > math.MaxInt32) {
		m.invalid(id, wantID)
	}
	if text := m.text(guid, wantGUID); text != nil {
		s.Id.GUID, _ = schemaid.ParseGUID(string(text))
		if s.Id.GUID == (schemaid.GUID{}) {
			m.invalid(guid, wantGUID)
		}
	}
	m.read(name+"_message", &s.Message, "a string")
	m.read("bytes_with_length", &s.Framing, "true or false")
	named = m.has(id) || m.has(guid)
	if m.has(id) && m.has(guid) {
		m.fail(fmt.Errorf("both %s and %s are set: remove one", id, guid))
	}
	for _, dependent := range []string{name + "_message", name + "_stored_base64"} {
		if m.has(dependent) && !named {
			m.fail(fmt.Errorf("%s needs %s", dependent, id))
		}
	}
	return s, named
}

// isSame reports whether the bytes that a key or value was stored with mean the same as encoded. If not, it was edited.
func (j *jsonInput) isSame(ctx context.Context, stored schemaid.Part, framing schemajson.Framing, encoded []byte) bool {
	if j.decoders == nil {
		j.decoders = map[schemajson.Framing]*schemajson.Decoder{}
	}
	if j.decoders[framing] == nil {
		j.decoders[framing] = &schemajson.Decoder{Registry: j.encoder.Registry, Framing: framing}
	}
	for _, readable := range []bool{false, true} { // the line does not say which rendering it has, and only one keeps padding
		j.decoders[framing].Readable = readable
		text, s, _, err := schemaflag.DecodeToJSON(ctx, j.decoders[framing], stored)
		if err != nil {
			continue
		}
		again, err := j.encoder.Encode(ctx, *s, stored.Header, text)
		if err == nil && bytes.Equal(again, encoded) {
			return true
		}
	}
	return false
}
