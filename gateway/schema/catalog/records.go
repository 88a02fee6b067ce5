package catalog

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schemaid"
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
	// MD5 is the GUID in base64. Confluent's registry stores it with metadata that it has encrypted.
	MD5 string `json:"md5,omitempty"`
	// GUID is GUIDOf the version. Only those that are stored have it.
	GUID schemaid.GUID `json:"-"`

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

// Memory returns about how many bytes the version takes in a catalog, with its entries in the indexes.
func (v *Version) Memory() int { return v.Size() + 1024 + 256*len(v.References) }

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
	Settings
}

// Settings are the parts of a Config that have the same name in requests and responses.
type Settings struct {
	// Normalize registers schemas as if each request had normalize=true.
	Normalize *bool `json:"normalize,omitempty"`
	// ValidateNewSchemas is false if new schemas are read as leniently as stored ones.
	ValidateNewSchemas *bool `json:"validateNewSchemas,omitempty"`
	// Group names a property of the metadata. Only versions in which it has the same value are compared.
	Group *string `json:"compatibilityGroup,omitempty"`
	// Alias is the subject that this one stood for in the registry that has written the record.
	Alias string `json:"alias,omitempty"`
	// The metadata and the rules of a new version are merged over the defaults, and the overrides over them.
	DefaultMetadata  json.RawMessage `json:"defaultMetadata,omitempty"`
	OverrideMetadata json.RawMessage `json:"overrideMetadata,omitempty"`
	DefaultRuleSet   json.RawMessage `json:"defaultRuleSet,omitempty"`
	OverrideRuleSet  json.RawMessage `json:"overrideRuleSet,omitempty"`
}

func (c *Config) contract() []*json.RawMessage {
	return []*json.RawMessage{&c.DefaultMetadata, &c.OverrideMetadata, &c.DefaultRuleSet, &c.OverrideRuleSet}
}

// Contract returns the default and overriding metadata and rule sets that are set.
func (c Config) Contract() (all []json.RawMessage) {
	for _, part := range c.contract() {
		if *part != nil {
			all = append(all, *part)
		}
	}
	return all
}

// Size returns about the length of the configuration as JSON.
func (c Config) Size() int {
	n := 200 + len(c.Alias) + len(c.DefaultMetadata) + len(c.OverrideMetadata) + len(c.DefaultRuleSet) + len(c.OverrideRuleSet)
	if c.Group != nil {
		n += len(*c.Group)
	}
	return n
}

// WithoutNulls returns a configuration in which the members that were JSON's null are not set.
func (c Config) WithoutNulls() Config {
	for _, part := range c.contract() {
		*part = given(*part)
	}
	return c
}

// Or returns a configuration in which what c does not set is taken from another.
func (c Config) Or(other Config) Config {
	c.Level, c.Alias, c.Group = cmp.Or(c.Level, other.Level), cmp.Or(c.Alias, other.Alias), cmp.Or(c.Group, other.Group)
	c.Normalize, c.ValidateNewSchemas = cmp.Or(c.Normalize, other.Normalize), cmp.Or(c.ValidateNewSchemas, other.ValidateNewSchemas)
	for i, part := range c.contract() {
		if *part == nil {
			*part = *other.contract()[i]
		}
	}
	return c
}

// Equal reports whether two configurations set the same.
func (c Config) Equal(other Config) bool { return reflect.DeepEqual(c, other) }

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
