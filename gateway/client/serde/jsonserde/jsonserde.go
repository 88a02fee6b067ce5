// Package jsonserde encodes and decodes JSON with a JSON Schema, in Confluent's wire format.
//
// Values are converted as by serde.JSON, and validated as by Troupe's REST API: drafts 4 to 2020-12, with draft 7 as the default. A
// $ref leads only to the schema itself or to its references; nothing else is fetched.
package jsonserde

import (
	"context"
	"fmt"

	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/serde/internal/binding"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/jsonschema"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
)

// New returns a Serde for values of a schema. It sends requests only for the schema's references.
//
// A value is validated against the schema before it is written, and after it is read, whichever version it was written with. With
// serde.UseLatest, it is validated against the latest version before it is written, and the schema may be empty. Values that are read
// are then validated against the schema that they name.
func New[T any](ctx context.Context, r *serde.Registry, text string, c serde.Config) (serde.Serde[T], error) {
	registry, err := binding.NewRegistry(r, c)
	if err != nil {
		return nil, err
	}
	f := &format{registry: registry}
	if err := f.parseOwn(ctx, text); err != nil {
		return nil, err
	}
	b := &binding.Binding[struct{}, schema.Codec, schema.Codec]{Registry: registry, Type: schema.JSON, Format: f}
	plain := serde.JSON[T]()
	return serde.Funcs(
		func(ctx context.Context, at serde.Field, v T) ([]byte, error) {
			codec, prefix, err := b.Writer(ctx, at, struct{}{})
			if err != nil {
				return nil, err
			}
			data, err := plain.Encode(ctx, at, v)
			if err != nil {
				return nil, err
			}
			return append(prefix, data...), validate(codec, data)
		},
		func(ctx context.Context, at serde.Field, data []byte) (v T, _ error) {
			codec, payload, err := b.Reader(ctx, at, data)
			if err == nil {
				err = validate(codec, payload)
			}
			if err != nil {
				return v, err
			}
			return plain.Decode(ctx, at, payload)
		}), nil
}

func validate(c schema.Codec, text []byte) error {
	_, err := c.Encode(text, new(schema.Meter))
	return binding.Invalid(err)
}

// format implements binding.Format.
type format struct {
	registry binding.Registry
	text     schemaclient.Schema
	own      schema.Codec // nil if the serde has none
	title    string
}

func (f *format) parseOwn(ctx context.Context, text string) (err error) {
	var all []schema.Dependency
	if f.text, all, err = f.registry.Own(ctx, schema.JSON, text); err != nil || text == "" {
		return err
	}
	var m schema.Meter
	parsed, err := jsonschema.Language{}.Parse(text, all, &m)
	if err != nil {
		return fmt.Errorf("invalid JSON Schema: %w", err)
	}
	if names := (jsonschema.Language{}).Names(text, &m); len(names) > 0 {
		f.title = names[0]
	}
	f.own, err = parsed.Codec()
	return err
}

func (f *format) parseStored(ctx context.Context, s *schemaclient.Stored) (schema.Codec, error) {
	all, err := f.registry.Dependencies(ctx, s.Subject, s.References, schemaclient.AsText)
	if err != nil {
		return nil, err
	}
	parsed, err := jsonschema.Language{}.ParseStored(s.Text, all, new(schema.Meter))
	if err != nil {
		return nil, err
	}
	return parsed.Codec()
}

func (f *format) RecordName(struct{}) string { return f.title }

func (f *format) Schema(context.Context, struct{}, string) (schemaclient.Schema, error) {
	return f.text, nil
}

func (f *format) Writer(ctx context.Context, _ struct{}, latest *schemaclient.Stored) (schema.Codec, error) {
	if latest == nil {
		return f.own, nil
	}
	return f.parseStored(ctx, latest)
}

func (f *format) Reader(ctx context.Context, written *schemaclient.Stored) (schema.Codec, error) {
	if f.own != nil {
		return f.own, nil
	}
	return f.parseStored(ctx, written)
}
