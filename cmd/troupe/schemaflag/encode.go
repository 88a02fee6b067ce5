package schemaflag

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/gateway/schema/schemajson"
)

// Encoding holds the flags with which produce encodes JSON.
type Encoding struct {
	Access     Registry
	Key, Value EncodedPart
	framing    schemajson.Framing
}

// EncodedPart is how keys or values are encoded.
type EncodedPart struct {
	Name, Flag, header string
	schema, message    string
	Encoder            *schemajson.Encoder // nil: they are stored unchanged
	checkRules         func() error        // may be nil
}

func (e *Encoding) AddFlags(c *cobra.Command, r *cli.Remote) {
	e.Key = EncodedPart{Name: "key", Flag: "key-", header: schemaid.KeyHeader}
	e.Value = EncodedPart{Name: "value", header: schemaid.ValueHeader}
	for _, p := range []*EncodedPart{&e.Key, &e.Value} {
		c.Flags().StringVar(&p.schema, p.Flag+"schema", "", "encode each "+p.Name+" from JSON with a `SCHEMA` of the registry: latest (of "+
			"TOPIC-"+p.Name+"), an id, or SUBJECT[:VERSION]")
		c.Flags().StringVar(&p.message, p.Flag+"message", "",
			"the `NAME` of the Protobuf message in --"+p.Flag+"schema (default: the file's first)")
	}
	FramingFlag(c, &e.framing)
	AddRegistryFlag(c, r, &e.Access)
}

// FramingFlag adds --bytes-with-length.
func FramingFlag(c *cobra.Command, f *schemajson.Framing) {
	c.Flags().BoolVar((*bool)(f), "bytes-with-length", false,
		`values of the Avro schema "bytes" are stored with their length, as by REST with bytes_with_length=true`)
}

// Check validates the flags, before anything is sent.
func (e *Encoding) Check(c *cobra.Command, hasKeys bool, headers []client.Header) error {
	for _, p := range []*EncodedPart{&e.Key, &e.Value} {
		_, hasHeader := (&client.Message{Headers: headers}).Header(p.header)
		switch {
		case p.schema == "" && c.Flags().Changed(p.Flag+"schema"):
			return cli.Misusef("--%sschema is empty: want latest, an id, or SUBJECT[:VERSION]", p.Flag)
		case p.schema == "" && p.message != "":
			return cli.Misusef("--%smessage needs --%[1]sschema", p.Flag)
		case p.schema != "" && hasHeader:
			return cli.Misusef("--header %s would make consumers ignore the id of --%sschema; leave it out", p.header, p.Flag)
		}
	}
	switch {
	case e.Key.schema != "" && !hasKeys:
		return cli.Misusef("--key-schema needs keys: give --key-separator or --key")
	case e.Key.schema == "" && e.Value.schema == "" && e.Access.URL != "":
		return cli.Misusef("--registry has no effect without --schema or --key-schema; try --schema latest")
	case e.Key.schema == "" && e.Value.schema == "" && e.framing == schemajson.WithLength:
		return cli.Misusef("--bytes-with-length has no effect without --schema or --key-schema")
	}
	return nil
}

// Load gets the schemas.
func (e *Encoding) Load(ctx context.Context, topic string, warn func(error)) error {
	if e.Key.schema == "" && e.Value.schema == "" {
		return nil
	}
	registry, err := e.Access.Connect(ctx)
	if err != nil {
		return err
	}
	defer registry.Close() // later checks of the rules connect again
	return e.load(ctx, registry, topic, warn)
}

func (e *Encoding) load(ctx context.Context, registry *schemaclient.Client, topic string, warn func(error)) error {
	for _, p := range []*EncodedPart{&e.Key, &e.Value} {
		if p.schema == "" {
			continue
		}
		s, err := Find(ctx, registry, p.schema, topic+"-"+p.Name)
		if err == nil {
			p.Encoder, err = schemajson.NewEncoder(ctx, registry, s, p.message)
		}
		if err == nil {
			p.checkRules, err = watchRules(ctx, registry, topic+"-"+p.Name, s)
		}
		if err != nil {
			return fmt.Errorf("--%sschema %s: %w", p.Flag, p.schema, e.Access.Explain(err))
		}
		p.Encoder.Framing, p.Encoder.Readable, p.Encoder.Warn = e.framing, true, warn
	}
	return nil
}

// Find returns the schema that a value of --schema names.
func Find(ctx context.Context, registry *schemaclient.Client, name, ofTopic string) (*schemaclient.Stored, error) {
	if id, err := strconv.ParseUint(name, 10, 31); err == nil {
		return registry.ByID(ctx, schemaid.ID{Number: int(id)}, "", schemaclient.AsText)
	}
	var version Version
	if name == "latest" || name == "topic" { // the latter is rpk's
		name = ofTopic
	} else if at := strings.LastIndex(name, ":"); at > 0 && version.Set(name[at+1:]) == nil {
		name = name[:at]
	}
	return registry.Version(ctx, name, version.OrLatest(), false, schemaclient.AsText)
}

// Cut splits a line into key and value. A key with a schema is JSON, which may contain the separator.
func (e *Encoding) Cut(line, separator []byte) (key, value []byte, found bool) {
	end := 0
	if e.Key.Encoder != nil {
		if d := json.NewDecoder(bytes.NewReader(line)); d.Decode(new(json.RawMessage)) == nil {
			end = int(d.InputOffset())
		}
	}
	rest, value, found := bytes.Cut(line[end:], separator)
	return line[:end+len(rest)], value, found
}

// Encode replaces the JSON of a record. Null stays null.
func (e *Encoding) Encode(m *client.Message) (err error) {
	if m.Key, err = e.Key.encode(m.Key); err == nil {
		m.Value, err = e.Value.encode(m.Value)
	}
	return err
}

func (p *EncodedPart) encode(text []byte) ([]byte, error) {
	if p.Encoder == nil || text == nil {
		return text, nil
	}
	if p.checkRules != nil {
		if err := p.checkRules(); err != nil {
			return nil, err
		}
	}
	data, err := p.Encoder.Encode(text)
	switch trimmed := string(bytes.TrimSpace(text)); {
	case err == nil:
		return data, nil
	case trimmed == "" || trimmed == "null":
		return nil, fmt.Errorf("the %s is %w; --null '%s' stores it as null", p.Name, err, trimmed)
	case trimmed == "{" || trimmed == "[":
		return nil, fmt.Errorf("the %s is %w; each record must be on one line, as `jq -c` prints it", p.Name, err)
	}
	return nil, fmt.Errorf("the %s is %w", p.Name, err)
}
