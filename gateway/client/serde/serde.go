package serde

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/troupe/troupe/gateway/client"
)

// Serde converts values of type T to the bytes of a key or value, and back. nil bytes are null. Implementations are safe for
// concurrent use.
type Serde[T any] interface {
	Encode(ctx context.Context, f Field, v T) ([]byte, error)
	Decode(ctx context.Context, f Field, data []byte) (T, error)
}

// Field says where a key or value belongs. It determines the subject of the schema.
type Field struct {
	Topic string
	// IsKey is set for a message's key, and not for its value.
	IsKey bool
	// Headers are those of the message that is decoded. One of them may name the schema.
	Headers []client.Header
}

var (
	// ErrInvalid is matched by the errors for a value that can't be encoded, and for bytes that can't be decoded.
	ErrInvalid = errors.New("invalid data")
	// ErrNull is returned when null is decoded into a type that has no nil. It matches ErrInvalid.
	ErrNull = fmt.Errorf("%w: got null, want a value; serde.Nullable accepts null", ErrInvalid)
)

// Funcs returns a Serde of two functions, and handles null for them: encode gets no nil pointer or interface, and decode no nil bytes.
func Funcs[T any](encode func(context.Context, Field, T) ([]byte, error), decode func(context.Context, Field, []byte) (T, error)) Serde[T] {
	kind := reflect.TypeFor[T]().Kind()
	return &funcs[T]{encode, decode, kind == reflect.Pointer || kind == reflect.Interface}
}

type funcs[T any] struct {
	encode   func(context.Context, Field, T) ([]byte, error)
	decode   func(context.Context, Field, []byte) (T, error)
	nullable bool
}

func (s *funcs[T]) Encode(ctx context.Context, f Field, v T) ([]byte, error) {
	if s.nullable {
		if r := reflect.ValueOf(v); !r.IsValid() || r.Kind() == reflect.Pointer && r.IsNil() {
			return nil, nil
		}
	}
	data, err := s.encode(ctx, f, v)
	if err != nil {
		return nil, err
	}
	if data == nil { // an empty value must not delete its key
		data = []byte{}
	}
	return data, nil
}

func (s *funcs[T]) Decode(ctx context.Context, f Field, data []byte) (zero T, _ error) {
	switch {
	case data == nil && s.nullable:
		return zero, nil
	case data == nil:
		return zero, ErrNull
	}
	v, err := s.decode(ctx, f, data)
	if err != nil {
		return zero, err
	}
	return v, nil
}

// Nullable returns a Serde for which a nil pointer is null, and that uses s for all else.
func Nullable[T any](s Serde[T]) Serde[*T] {
	return Funcs(
		func(ctx context.Context, f Field, v *T) ([]byte, error) { return s.Encode(ctx, f, *v) },
		func(ctx context.Context, f Field, data []byte) (*T, error) {
			v, err := s.Decode(ctx, f, data)
			return &v, err
		})
}

// Topic is a topic with the types of its keys and values.
type Topic[K, V any] struct {
	Name string
	// Key may be nil. Messages then get no key, and the keys of those that are read are ignored.
	Key   Serde[K]
	Value Serde[V]
}

// Encode returns a message to publish.
func (t Topic[K, V]) Encode(ctx context.Context, key K, value V) (m client.Message, err error) {
	m.Topic = t.Name
	if t.Key != nil {
		if m.Key, err = t.Key.Encode(ctx, Field{Topic: t.Name, IsKey: true}, key); err != nil {
			return client.Message{}, fmt.Errorf("encoding a key for %s: %w", t.Name, err)
		}
	}
	if m.Value, err = t.Value.Encode(ctx, Field{Topic: t.Name}, value); err != nil {
		return client.Message{}, fmt.Errorf("encoding a value for %s: %w", t.Name, err)
	}
	return m, nil
}

// Decode returns the key and the value of a message. Errors name its position. If only the value fails, the key is returned.
func (t Topic[K, V]) Decode(ctx context.Context, m client.Message) (key K, value V, err error) {
	if t.Key != nil {
		if key, err = t.Key.Decode(ctx, Field{m.Topic, true, m.Headers}, m.Key); err != nil {
			return key, value, fmt.Errorf("decoding the key at offset %d of %s[%d]: %w", m.Offset, m.Topic, m.Partition, err)
		}
	}
	if value, err = t.Value.Decode(ctx, Field{m.Topic, false, m.Headers}, m.Value); err != nil {
		return key, value, fmt.Errorf("decoding the value at offset %d of %s[%d]: %w", m.Offset, m.Topic, m.Partition, err)
	}
	return key, value, nil
}

// Handler returns a handler that decodes each message for handle. If the bytes are invalid, its error is that of client.Reject, so that
// client.Retry does not repeat it. A handler that needs a message's headers or position calls Decode itself.
func (t Topic[K, V]) Handler(handle func(ctx context.Context, key K, value V) error) client.Handler {
	return func(ctx context.Context, m client.Message) error {
		key, value, err := t.Decode(ctx, m)
		if errors.Is(err, ErrInvalid) {
			return client.Reject(err)
		} else if err != nil {
			return err
		}
		return handle(ctx, key, value)
	}
}

// Publish encodes a message, publishes it with p, and waits until it is stored.
func (t Topic[K, V]) Publish(ctx context.Context, p client.Publisher, key K, value V) error {
	m, err := t.Encode(ctx, key, value)
	if err != nil {
		return err
	}
	_, err = p.Publish(ctx, m)
	return err
}
