package schemaflag

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/gateway/schema/schemajson"
)

// PartSchema is what encoding a decoded key or value again needs.
type PartSchema struct {
	ID      schemaid.ID
	Message string
	Framing schemajson.Framing
}

// Reencoder encodes keys and values that each name their own schema.
type Reencoder struct {
	Registry *schemaclient.Client
	encoders schemaclient.Cache[PartSchema, loadedEncoder]
	// allowed has the results of watchRules.
	allowed schemaclient.Cache[subjectSchema, func() error]
	Warn    func(error) // may be nil
}

type subjectSchema struct {
	subject string
	id      schemaid.ID
}

// loadedEncoder keeps an error too, so that the registry is not asked again for each record.
type loadedEncoder struct {
	*schemajson.Encoder
	stored *schemaclient.Stored
	err    error
}

func (r *Reencoder) load(ctx context.Context, s PartSchema) loadedEncoder {
	stored, err := r.Registry.ByID(ctx, s.ID, "", schemaclient.AsText)
	if err != nil {
		return loadedEncoder{err: err}
	}
	e, err := schemajson.NewEncoder(ctx, r.Registry, stored, s.Message)
	if err != nil {
		return loadedEncoder{err: err}
	}
	e.Framing, e.Readable, e.Warn = s.Framing, true, r.Warn
	return loadedEncoder{Encoder: e, stored: stored}
}

func (r *Reencoder) encoder(ctx context.Context, s PartSchema) (loadedEncoder, error) {
	e, err := r.encoders.Get(ctx, s, func() (loadedEncoder, error) { return r.load(ctx, s), nil })
	return e, errors.Join(err, e.err)
}

// CheckPlainText returns an error if an encryption rule forbids to write with a schema to the topic that has this subject.
func (r *Reencoder) CheckPlainText(ctx context.Context, subject string, s PartSchema) error {
	e, err := r.encoder(ctx, s)
	if err != nil {
		return err
	}
	check, err := r.allowed.Get(ctx, subjectSchema{subject, s.ID}, func() (func() error, error) {
		return watchRules(ctx, r.Registry, subject, e.stored)
	})
	if err != nil {
		return err
	}
	return check()
}

// Encode returns a key or value. header is the record's header with its schema id, or nil. The result then lacks what that has.
func (r *Reencoder) Encode(ctx context.Context, s PartSchema, header, text []byte) ([]byte, error) {
	e, err := r.encoder(ctx, s)
	if err != nil {
		return nil, err
	}
	data, err := e.Encode(text)
	switch {
	case err != nil:
		return nil, err
	case header == nil && s.ID.GUID != schemaid.GUID{}:
		return nil, errors.New("only a header can name a schema by its GUID, and the record has no such header")
	case header == nil:
		return data, nil
	}
	empty := schemaid.Part{Header: header, Data: []byte{}}
	if id, _, _ := empty.Schema(); id != s.ID {
		return nil, fmt.Errorf("its header does not name schema %s; remove the header to change the schema", s.ID)
	}
	isProtobuf := e.stored.Type == schema.Protobuf
	indexes, err := empty.Payload(isProtobuf)
	if err != nil {
		return nil, err
	}
	own, err := schemaid.Part{Header: data, Data: []byte{}}.Payload(isProtobuf)
	if err != nil {
		return nil, err
	}
	if bytes.Equal(indexes, []byte{2, 0}) { // the long form of the first message
		indexes = []byte{0}
	}
	_, body, _ := schemaid.Part{Data: data}.Schema()
	payload := body[len(own):]
	// Serializers differ in whether they count the entries of maps, so other indexes can mean the same message.
	if !bytes.Equal(indexes, own) && (s.Message == "" || e.Message(schemaid.Part{Header: header, Data: payload}) != s.Message) {
		return nil, errors.New("its header names another Protobuf message; remove the header to change the message")
	}
	return payload, nil
}
