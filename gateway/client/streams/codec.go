package streams

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
)

// codec is a Serde with the place that it is used for.
type codec[T any] struct {
	serde serde.Serde[T]
	field serde.Field
	step  string
}

func keyCodec[T any](s serde.Serde[T], topic, step string) codec[T] {
	return codec[T]{s, serde.Field{Topic: topic, IsKey: true}, step}
}

func valueCodec[T any](s serde.Serde[T], topic, step string) codec[T] {
	return codec[T]{s, serde.Field{Topic: topic}, step}
}

func (c *codec[T]) encode(t *task, v T) (data []byte, ok bool) {
	ok = t.try(c.step, func() (err error) {
		data, err = c.serde.Encode(t.ctx, c.field, v)
		return serdeError("encoding", err)
	})
	return data, ok
}

// decode decodes state. Skipping a record would not repair that, so a failure stops the application.
func (c *codec[T]) decode(t *task, data []byte) (v T, ok bool) {
	v, err := c.decodeState(t.ctx, data)
	t.stop(err)
	return v, err == nil
}

func (c *codec[T]) decodeState(ctx context.Context, data []byte) (v T, err error) {
	if err = protect(func() (err error) { v, err = c.serde.Decode(ctx, c.field, data); return err }); err != nil {
		err = fmt.Errorf("decoding the state of step %s: %w; if its type has changed, rename the step or reset the application",
			c.step, err)
	}
	return v, err
}

// unavailable is the error of a Serde that says nothing about the record, such as that of an unreachable schema registry.
type unavailable struct{ error }

func (u unavailable) Unwrap() error { return u.error }

func serdeError(doing string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, serde.ErrInvalid):
		return fmt.Errorf("%s: %w", doing, err)
	}
	return unavailable{fmt.Errorf("%s: %w", doing, err)}
}

// nullTest returns a function that reports whether a value is a nil pointer, interface or []byte.
func nullTest[T any]() func(T) bool {
	switch of := reflect.TypeFor[T](); {
	case of.Kind() == reflect.Pointer, of.Kind() == reflect.Interface, of == reflect.TypeFor[[]byte]():
		return func(v T) bool { return reflect.ValueOf(&v).Elem().IsNil() }
	}
	return func(T) bool { return false }
}

// decoder holds the first record of an input, so that inputs can be merged by event time.
type decoder interface {
	// load decodes a message, and returns its event time. A message that can't be decoded has the time 0.
	load(t *task, m *client.Message) int64
	// deliver passes the record to the steps, or reports that it has failed.
	deliver(t *task)
}

type topicDecoder[K, V any] struct {
	topic     serde.Topic[K, V]
	source    *source
	eventTime func(K, V) time.Time
	next      *receivers[K, V]

	first record[K, V]
	err   error
}

func (d *topicDecoder[K, V]) load(t *task, m *client.Message) int64 {
	r := &d.first
	*r = record[K, V]{time: m.Time.UnixMilli(), headers: m.Headers, noKey: m.Key == nil || d.topic.Key == nil,
		deleted: d.source.isTable && m.Value == nil}
	d.err = protect(func() (err error) {
		if !r.noKey {
			if r.key, err = d.topic.Key.Decode(t.base, serde.Field{Topic: m.Topic, IsKey: true, Headers: m.Headers}, m.Key); err != nil {
				return serdeError("decoding the key", err)
			}
		}
		if !r.deleted {
			if r.value, err = d.topic.Value.Decode(t.base, serde.Field{Topic: m.Topic, Headers: m.Headers}, m.Value); err != nil {
				return serdeError("decoding the value", err)
			}
		}
		if d.eventTime != nil {
			r.time = d.eventTime(r.key, r.value).UnixMilli()
		} else if r.time == -1 {
			return errors.New("invalid event time: the record has no timestamp; read its topic with FromAt")
		}
		return checkTime(r.time)
	})
	if d.err != nil {
		return 0
	}
	return r.time
}

// lastTime is the end of the year 9999. Sums of times and durations stay far from an overflow.
const lastTime = 253402300799999

func checkTime(millis int64) error {
	if millis < 0 || millis > lastTime {
		return fmt.Errorf("invalid event time: got %s, want one from 1970 to 9999", time.UnixMilli(millis).UTC().Format(time.RFC3339))
	}
	return nil
}

func (d *topicDecoder[K, V]) deliver(t *task) {
	isInternal := d.source.feeder != nil
	if d.err != nil {
		if isInternal {
			d.err = fmt.Errorf("%w; if its type has changed, drain the topic with the former one, or reset the application", d.err)
		}
		t.fail(d.topic.Name, d.err)
		return
	}
	// A plausible time has advanced the watermark already. Any other would hold up its partition, so it counts only for windows and timers.
	if !t.watermarks || !isInternal && t.topology.closesByTime {
		t.inputTime = d.first.time
	}
	d.next.send(t, d.first)
	t.inputTime = -1
}
