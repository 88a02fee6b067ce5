package catalog

import (
	"bytes"
	"encoding/json"

	"github.com/troupe/troupe/gateway/http/registry/schema"
	"github.com/troupe/troupe/wal/record"
)

// The records of the topic. A null value removes what the key names.
//
//	{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}  a Version
//	{"keytype":"DELETE_SUBJECT","subject":"s","magic":0}      {"subject":"s","version":3}: versions 1 to 3 are soft-deleted
//	{"keytype":"CONFIG","subject":"s","magic":0}              a Config; for all subjects if the subject is null
//	{"keytype":"MODE","subject":"s","magic":0}                {"mode":"READONLY"}, in the same way
//	{"keytype":"NOOP","magic":0}                              {"lastId":7}: ids up to 7 were given. Others ignore it.
//
// Registries write the same key with its members in different orders, and compaction then takes them for different keys. So
// the catalog remembers the bytes of each key, and writes them again.
const (
	schemaKey        = "SCHEMA"
	deleteSubjectKey = "DELETE_SUBJECT"
	configKey        = "CONFIG"
	modeKey          = "MODE"
	noopKey          = "NOOP"
)

// itemKey identifies what a record is about.
type itemKey struct {
	kind    string
	subject string
	version int
}

func (k itemKey) encode() []byte {
	switch k.kind {
	case schemaKey:
		return encode(struct {
			Kind    string `json:"keytype"`
			Subject string `json:"subject"`
			Version int    `json:"version"`
			Magic   int    `json:"magic"`
		}{k.kind, k.subject, k.version, 1})
	case noopKey:
		return encode(struct {
			Kind  string `json:"keytype"`
			Magic int    `json:"magic"`
		}{Kind: k.kind})
	}
	var subject *string
	if k.subject != "" {
		subject = &k.subject
	}
	return encode(struct {
		Kind    string  `json:"keytype"`
		Subject *string `json:"subject"`
		Magic   int     `json:"magic"`
	}{Kind: k.kind, Subject: subject})
}

func decodeKey(key []byte) (itemKey, error) {
	var k struct {
		Kind    string `json:"keytype"`
		Subject string `json:"subject"`
		Version int    `json:"version"`
	}
	err := json.Unmarshal(key, &k)
	return itemKey{k.Kind, k.Subject, k.Version}, err
}

// Version is a version of a subject. It never changes, except for Deleted.
type Version struct {
	Subject    string             `json:"subject"`
	Version    int                `json:"version"`
	ID         int                `json:"id"`
	Type       schema.Type        `json:"schemaType,omitempty"` // empty for Avro
	References []schema.Reference `json:"references,omitempty"`
	// Metadata and RuleSet belong to clients that know data contracts. The registry keeps them.
	Metadata json.RawMessage `json:"metadata,omitempty"`
	RuleSet  json.RawMessage `json:"ruleSet,omitempty"`
	Schema   string          `json:"schema"`
	// Deleted means that the version is soft-deleted: records that were written with it can still be read.
	Deleted bool `json:"deleted"`

	identities *identities
}

// Size returns about the length of the version as JSON.
func (v *Version) Size() int {
	n := 100 + len(v.Subject) + len(v.Schema) + len(v.Metadata) + len(v.RuleSet)
	for _, r := range v.References {
		n += 40 + len(r.Name) + len(r.Subject)
	}
	return n
}

// Language returns the version's type, which is never empty.
func (v *Version) Language() schema.Type {
	if v.Type == "" {
		return schema.Avro
	}
	return v.Type
}

type deletedSubject struct {
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Config is what subjects are checked by.
type Config struct {
	Level string `json:"compatibilityLevel,omitempty"`
	// Normalize registers schemas as if each request had normalize=true.
	Normalize *bool `json:"normalize,omitempty"`
}

type modeValue struct {
	Mode string `json:"mode"`
}

type lastID struct {
	ID int `json:"lastId"`
}

// encode returns v as JSON, in which schemas stay legible.
func encode(v any) []byte {
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		panic("catalog: " + err.Error()) // only strings, numbers, and JSON that was decoded
	}
	return bytes.TrimSuffix(out.Bytes(), []byte("\n"))
}

// put returns the record that sets an item.
func (c *Catalog) put(k itemKey, value any) record.Record {
	key := k.encode()
	if known := c.keys[k]; len(known) > 0 {
		key = []byte(known[len(known)-1])
	}
	return record.Record{Key: key, Value: encode(value)}
}

// remove returns the records that remove an item, one for each way in which its key was written.
func (c *Catalog) remove(k itemKey) []record.Record {
	var all []record.Record
	for _, key := range c.keys[k] {
		all = append(all, record.Record{Key: []byte(key)})
	}
	return all
}
