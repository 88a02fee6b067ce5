package console

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/http/console/search"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/http/registry/serde"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/wal/record"
)

// outgoing is the body of POST topics/{topic}/messages.
type outgoing struct {
	// Key and Value are nil for null. A null value deletes its key from a compacted topic.
	Key     *outgoingData `json:"key"`
	Value   *outgoingData `json:"value"`
	Headers []struct {
		Name string `json:"name"`
		// The value is the text Value, Bytes, or null if Null is set.
		Value string `json:"value"`
		Bytes []byte `json:"bytes"`
		Null  bool   `json:"null"`
	} `json:"headers"`
	// Partition is chosen by the key if it is nil.
	Partition *int32 `json:"partition"`
}

// outgoingData is text, bytes, or JSON in Text for the schema with an id.
type outgoingData struct {
	Text   string `json:"text"`
	Bytes  []byte `json:"bytes"`
	Schema int    `json:"schema"`
	// Message is the name of a Protobuf message, or "" for the first one.
	Message string `json:"message"`
	// Format says how a text without a schema becomes bytes, such as long.
	Format string `json:"format"`
}

// plain returns the bytes of a text without a schema.
func (d *outgoingData) plain(what string) (b []byte, _ error) {
	format, err := search.ParseFormat(d.Format)
	if err == nil {
		b, err = format.Encode(d.Text)
	}
	if err != nil {
		return nil, fail(http.StatusUnprocessableEntity, "The %s: %v", what, err)
	}
	return b, nil
}

// published is the answer: where the message is.
type published struct {
	Partition int32    `json:"partition"`
	Offset    int64    `json:"offset"`
	Warnings  []string `json:"warnings,omitempty"`
}

func publish(q *request) (any, error) {
	if err := q.require(rights.Produce, q.PathValue("topic")); err != nil {
		return nil, err
	}
	if err := q.chooseFormats(q.URL.Query()); err != nil {
		return nil, err
	}
	var m outgoing
	if err := q.decode(&m); err != nil {
		return nil, err
	}
	one := model.Outgoing{Partition: model.AnyPartition}
	if m.Partition != nil {
		if one.Partition = *m.Partition; one.Partition < 0 {
			return nil, fail(http.StatusUnprocessableEntity, "there is no partition %d", one.Partition)
		}
	}
	var warnings []string
	var err error
	if one.Key, err = q.encode("key", m.Key, &warnings); err != nil {
		return nil, err
	}
	if one.Value, err = q.encode("value", m.Value, &warnings); err != nil {
		return nil, err
	}
	for _, h := range m.Headers {
		value := append([]byte(h.Value), h.Bytes...)
		switch {
		case h.Value != "" && h.Bytes != nil || h.Null && len(value) > 0:
			return nil, fail(http.StatusUnprocessableEntity, "The header %.100s has several of value, bytes and null: send one.", h.Name)
		case h.Null:
			value = nil
		}
		one.Headers = append(one.Headers, record.Header{Key: h.Name, Value: value})
	}
	if err := m.checkHeaders(); err != nil {
		return nil, err
	}
	all, err := q.console.o.Broker().AwaitPublish(q.Context(), q.client, q.PathValue("topic"), []model.Outgoing{one})
	if err != nil {
		return nil, err
	}
	return published{all[0].Partition, all[0].Offset, warnings}, all[0].Err
}

// checkHeaders rejects a header with the id of a schema if the bytes get one too. Deserializers prefer the header, and would take the
// id for data.
func (m *outgoing) checkHeaders() error {
	parts := map[string]*outgoingData{schemaid.KeyHeader: m.Key, schemaid.ValueHeader: m.Value}
	for _, h := range m.Headers {
		if d := parts[h.Name]; d != nil && d.Schema != 0 {
			return fail(http.StatusUnprocessableEntity, "The id of the schema is written into the record: remove the header %s.", h.Name)
		}
	}
	return nil
}

// encode returns the bytes of a key or value, and may add a warning.
func (q *request) encode(what string, d *outgoingData, warnings *[]string) ([]byte, error) {
	switch {
	case d == nil:
		return nil, nil
	case d.Bytes != nil && (d.Text != "" || d.Schema != 0):
		return nil, fail(http.StatusUnprocessableEntity, "The %s has bytes, and a text or a schema too: send one of them.", what)
	case d.Message != "" && d.Schema == 0:
		return nil, fail(http.StatusUnprocessableEntity, "The %s has the name of a message, which needs a Protobuf schema.", what)
	case d.Format != "" && (d.Bytes != nil || d.Schema != 0):
		return nil, fail(http.StatusUnprocessableEntity, "The %s has a format, which is only for a text without a schema.", what)
	case d.Bytes != nil:
		return d.Bytes, nil
	case d.Schema == 0:
		return d.plain(what)
	case q.console.o.Serde == nil:
		return nil, fail(http.StatusUnprocessableEntity, "this cluster has no schema registry")
	}
	o := q.schemaOptions(q.Context(), what, true)
	o.Message = d.Message
	err := q.console.o.Serde.CheckPlainText(q.Context(), q.client, q.PathValue("topic")+"-"+what, d.Schema, o)
	if e, ok := errors.AsType[*registry.Error](err); ok && e.Status() == http.StatusUnprocessableEntity {
		return nil, fail(e.Status(), "The %s: %v", what, e)
	} else if err != nil {
		return nil, err
	}
	b, err := q.console.o.Serde.Encode(q.Context(), q.client, d.Schema, []byte(d.Text), o)
	if reason := schema.MinorDoubt(err); reason != nil {
		*warnings = append(*warnings, fmt.Sprintf("The %s: %.300s.", what, reason))
		return b, nil
	}
	if misfit := new(serde.Mismatch); errors.As(err, &misfit) {
		return nil, fail(http.StatusUnprocessableEntity, "The %s: %v", what, misfit)
	}
	return b, err
}
