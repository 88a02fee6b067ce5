package consume

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/schemaflag"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/gateway/schema/schemajson"
)

// schemaDecoding holds the flags with which consume decodes records.
type schemaDecoding struct {
	access schemaflag.Registry
	parts  string // "": nothing is decoded
	skip   bool

	decoder schemajson.Decoder
	// readable is decoder with the readable rendering.
	readable schemajson.Decoder
	encoder  schemaflag.Reencoder
	// reported has the losses that were warned of.
	reported sync.Map
}

// decodeAuto decodes all values, and the keys that name a schema. Topics often have plain keys beside values with a schema.
const decodeAuto = "auto"

func (d *schemaDecoding) addFlags(c *cobra.Command, r *cli.Remote) {
	f := c.Flags()
	for _, name := range []string{"decode", "use-schema-registry"} { // the latter is rpk's
		f.StringVar(&d.parts, name, "", "decode `PARTS` to JSON with the schema registry: key, value or key,value; "+decodeAuto+
			" is all values, and the keys that name a schema")
		f.Lookup(name).NoOptDefVal, f.Lookup(name).Hidden = decodeAuto, name != "decode"
	}
	f.BoolVar(&d.decoder.Readable, "readable", false, "with --decode, print decimals as numbers, and dates, times and UUIDs as text")
	f.BoolVar(&d.skip, "skip-undecodable", false, "report a record that can't be decoded on standard error, and continue")
	schemaflag.FramingFlag(c, &d.decoder.Framing)
	schemaflag.AddRegistryFlag(c, r, &d.access)
}

// connect validates the flags, and connects to the registry if records are to be decoded. The caller calls close.
func (d *schemaDecoding) connect(c *cobra.Command) (err error) {
	switch given := c.Flags().Changed("decode") || c.Flags().Changed("use-schema-registry"); {
	case !given && (d.skip || d.access.URL != ""):
		return cli.Misusef("--registry and --skip-undecodable have no effect without --decode")
	case !given && d.decoder.Framing == schemajson.WithLength:
		return cli.Misusef("--bytes-with-length has no effect without --decode")
	case !given && d.decoder.Readable:
		return cli.Misusef("--readable has no effect without --decode")
	case !given:
		return nil
	case !slices.Contains([]string{decodeAuto, "key", "value", "key,value", "value,key"}, d.parts):
		return cli.Misusef("invalid --decode: got %q, want key, value, key,value or %s", d.parts, decodeAuto)
	}
	d.decoder.Registry, err = d.access.Connect(c.Context())
	d.encoder.Registry = d.decoder.Registry
	d.readable = schemajson.Decoder{Registry: d.decoder.Registry, Framing: d.decoder.Framing, Readable: true}
	return err
}

func (d *schemaDecoding) close() {
	if d.decoder.Registry != nil {
		d.decoder.Registry.Close()
	}
}

// decodedMessage is a record whose key or value may have been replaced by its JSON.
type decodedMessage struct {
	client.Message
	keySchema, valueSchema *schemaflag.PartSchema // nil if it was not
	keyLoss, valueLoss     string
	// storedKey has the bytes of a key that its JSON would not be encoded to, and storedValue those of a value whose JSON lacks something.
	storedKey, storedValue []byte
}

// printer returns the function with which reading prepares a record.
func (d *schemaDecoding) printer(ctx context.Context, warnings io.Writer, format recordFormat, asJSON bool,
) func(*client.Message) (recordFormat, error) {
	out := &decodedMessage{}
	asLine := func(w *bufio.Writer, _ *client.Message) { decodedLine(w, out) }
	formatted := func(w *bufio.Writer, _ *client.Message) { format(w, &out.Message) }
	return func(m *client.Message) (_ recordFormat, err error) {
		if d.parts == "" {
			return format, nil
		}
		*out = decodedMessage{Message: *m}
		if out.Key, out.keySchema, out.keyLoss, err = d.decodePart(ctx, m, "key", m.Key, schemaid.KeyHeader); err == nil {
			out.Value, out.valueSchema, out.valueLoss, err = d.decodePart(ctx, m, "value", m.Value, schemaid.ValueHeader)
		}
		switch _, skipped := err.(skippedRecord); {
		case skipped:
			fmt.Fprintf(warnings, "warning: skipped a record: %s\n", cli.Printable(err.Error(), ""))
			return nil, nil
		case err != nil:
			return nil, err
		}
		if asJSON {
			d.keepWholeValue(ctx, warnings, m, out)
			out.storedKey = d.irreproducibleKey(ctx, m, out) // so the key loses nothing
			return asLine, nil
		}
		d.warnOfLoss(warnings, m, "value", out.valueLoss)
		d.warnOfLoss(warnings, m, "key", out.keyLoss)
		return formatted, nil
	}
}

// keepWholeValue makes up for what the JSON of a value lacks. The stored bytes are the last resort, since they survive a program that
// redacts the JSON.
func (d *schemaDecoding) keepWholeValue(ctx context.Context, warnings io.Writer, m *client.Message, out *decodedMessage) {
	if out.valueLoss == "" {
		return
	}
	p := schemaid.Part{Data: m.Value}
	p.Header, _ = m.Header(schemaid.ValueHeader)
	remedy := "are printed as with --readable"
	if text, _, loss, err := schemaflag.DecodeToJSON(ctx, &d.readable, p); err == nil && loss == "" {
		out.Value = text
	} else {
		out.storedValue, remedy = m.Value, "are also in value_stored_base64, which you must remove if you redact them"
	}
	if d.isFirst(out.valueLoss) {
		fmt.Fprintf(warnings, "warning: values such as the one at offset %d of partition %d %s; otherwise %s\n", m.Offset, m.Partition,
			remedy, out.valueLoss)
	}
}

// warnOfLoss names the first record with each kind of loss.
func (d *schemaDecoding) warnOfLoss(warnings io.Writer, m *client.Message, part, loss string) {
	if loss != "" && d.isFirst(loss) {
		fmt.Fprintf(warnings, "warning: decoding loses information, first in the %s at offset %d of partition %d: %s; to keep it, "+
			"use --json\n", part, m.Offset, m.Partition, loss)
	}
}

func (d *schemaDecoding) isFirst(loss string) bool {
	_, repeated := d.reported.LoadOrStore(loss, true)
	return !repeated
}

// irreproducibleKey returns the key of m if another serializer has encoded it differently, as with spaces in JSON. Partitioning and
// compaction go by its bytes, so produce has to know them.
func (d *schemaDecoding) irreproducibleKey(ctx context.Context, m *client.Message, decoded *decodedMessage) []byte {
	if decoded.keySchema == nil {
		return nil
	}
	header, _ := m.Header(schemaid.KeyHeader)
	again, err := d.encoder.Encode(ctx, *decoded.keySchema, header, decoded.Key)
	if err == nil && bytes.Equal(again, m.Key) {
		return nil
	}
	return m.Key
}

type skippedRecord struct{ error }

func (d *schemaDecoding) decodePart(ctx context.Context, m *client.Message, name string, data []byte, header string,
) (_ []byte, _ *schemaflag.PartSchema, loss string, _ error) {
	p := schemaid.Part{Data: data}
	p.Header, _ = m.Header(header)
	id, _, _ := p.Schema()
	optional := d.parts == decodeAuto && name == "key"
	// No schema has the id 0, with which small integers of 8 bytes begin.
	if data == nil || d.parts != decodeAuto && !strings.Contains(d.parts, name) || optional && p.Header == nil && id == (schemaid.ID{}) {
		return data, nil, "", nil
	}
	text, schema, loss, err := schemaflag.DecodeToJSON(ctx, &d.decoder, p)
	if err == nil {
		return text, schema, loss, nil
	}
	_, undecodable := errors.AsType[schemajson.Undecodable](err)
	err = fmt.Errorf("can't decode the %s at offset %d of partition %d: %w", name, m.Offset, m.Partition, d.access.Explain(err))
	switch {
	case !undecodable:
		return nil, nil, "", err
	case d.skip:
		return nil, nil, "", skippedRecord{err}
	case optional:
		return nil, nil, "", fmt.Errorf("%w; if the keys have no schema, give --decode=value", err)
	}
	return nil, nil, "", fmt.Errorf("%w; --skip-undecodable continues after such records, and without --decode they are printed unchanged",
		err)
}

// decodedRecord is shownRecord in which a decoded key or value is JSON, and not a string, and names its schema by id or GUID.
type decodedRecord struct {
	shownRecord
	Key             json.RawMessage `json:"key"`
	KeySchemaID     int             `json:"key_schema_id,omitempty"`
	KeySchemaGUID   string          `json:"key_schema_guid,omitempty"`
	KeyMessage      string          `json:"key_message,omitempty"`
	KeyStored       []byte          `json:"key_stored_base64,omitempty"`
	Value           json.RawMessage `json:"value"`
	ValueSchemaID   int             `json:"value_schema_id,omitempty"`
	ValueSchemaGUID string          `json:"value_schema_guid,omitempty"`
	ValueMessage    string          `json:"value_message,omitempty"`
	ValueStored     []byte          `json:"value_stored_base64,omitempty"`
	BytesWithLength bool            `json:"bytes_with_length,omitempty"`
}

// decodedLine prints a record as one line of JSON.
func decodedLine(w *bufio.Writer, m *decodedMessage) {
	r := decodedRecord{shownRecord: ShowRecord(&m.Message), KeyStored: m.storedKey, ValueStored: m.storedValue}
	r.Key, r.KeySchemaID, r.KeySchemaGUID, r.KeyMessage = showDecoded(r.shownRecord.Key, m.keySchema)
	r.Value, r.ValueSchemaID, r.ValueSchemaGUID, r.ValueMessage = showDecoded(r.shownRecord.Value, m.valueSchema)
	if s := cmp.Or(m.keySchema, m.valueSchema); s != nil {
		r.BytesWithLength = s.Framing == schemajson.WithLength
	}
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	_ = e.Encode(r) // the JSON is valid, and the writer keeps its error until it is flushed
}

func showDecoded(text *string, schema *schemaflag.PartSchema) (_ json.RawMessage, id int, guid, message string) {
	switch {
	case schema == nil:
		quoted, _ := json.Marshal(text) // strings can always be encoded
		return quoted, 0, "", ""
	case schema.ID.GUID != schemaid.GUID{}:
		return json.RawMessage(*text), 0, schema.ID.String(), schema.Message
	}
	return json.RawMessage(*text), schema.ID.Number, "", schema.Message
}
