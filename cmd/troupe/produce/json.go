package produce

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/schemaflag"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/gateway/schema/schemajson"
)

// jsonExpansion is how many times longer than a batch a line of JSON may be, with its escapes and field names.
const jsonExpansion = 64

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

// record converts a line into a record. It ignores the topic and the offset.
func (j *jsonInput) record(ctx context.Context, line []byte) (_ *client.Message, err error) {
	var from jsonRecord
	err = exactNames.Decode(line, &from)
	if _, broken := errors.AsType[*json.SyntaxError](err); broken {
		return nil, fmt.Errorf("%w; each record must be on one line, as `jq -c` prints it", err)
	}
	r := &client.Message{}
	switch {
	case err != nil:
		return nil, fmt.Errorf(`%w (a line must be a record as consume --json prints it, such as {"key":"k","value":"v"})`, err)
	case from.Value == nil && from.ValueBase64 == nil:
		return nil, errors.New(`the member value is missing; a tombstone has "value":null`)
	case from.Partition != nil:
		r.Partition = *from.Partition
	case j.keepPartition:
		return nil, errors.New("the member partition is missing, which --keep-partition needs")
	}
	if r.Time, err = from.time(); err != nil {
		return nil, err
	}
	if r.Headers, err = from.headers(); err != nil {
		return nil, err
	}
	keyHeader, _ := r.Header(schemaid.KeyHeader)
	if r.Key, err = j.readPart(ctx, &from, from.key(), keyHeader); err != nil {
		return nil, err
	}
	valueHeader, _ := r.Header(schemaid.ValueHeader)
	r.Value, err = j.readPart(ctx, &from, from.value(), valueHeader)
	return r, err
}

// readPart returns the key or the value of a record. header is the one that may name its schema.
func (j *jsonInput) readPart(ctx context.Context, from *jsonRecord, p jsonPart, header []byte) ([]byte, error) {
	s, err := p.schema()
	switch {
	case err != nil:
		return nil, err
	case s == nil:
		return p.bytes("a string or null; other JSON needs " + p.name + "_schema_id")
	case p.raw == nil || p.base64 != nil:
		return nil, fmt.Errorf("a %s with a schema must be JSON in the member %[1]s, without %[1]s_base64", p.name)
	}
	s.Framing = from.Framing
	stored, err := decodeBase64(p.name+"_stored_base64", p.stored)
	if err == nil && j.encoder.Registry == nil {
		j.encoder.Registry, err = j.access.Connect(ctx)
	}
	if err != nil {
		return nil, err
	}
	data, err := j.encoder.Encode(ctx, *s, header, p.raw)
	if err == nil {
		err = j.encoder.CheckPlainText(ctx, j.topic+"-"+p.name, *s)
	}
	if err != nil {
		err = fmt.Errorf("can't encode the %s: %w", p.name, j.access.Explain(err))
		if from.Offset != nil { // consume has printed it, and decodes more than can be encoded
			err = fmt.Errorf("%w; to copy records unchanged, run consume without --decode", err)
		}
		return nil, err
	}
	if stored != nil && j.isSame(ctx, schemaid.Part{Data: stored, Header: header}, s.Framing, data) {
		return stored, nil
	}
	return data, nil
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
