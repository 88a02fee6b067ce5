// Package registry is the schema registry: the HTTP API that Confluent's registry made the convention, so that existing
// serializers work with the URL of any node. docs/build/schemas.md is its manual.
//
// The state of a registry is a fold over the topic _schemas. Each node that is asked keeps it in memory, brings it up to date
// before it answers, and changes it only by writing to the topic. The package must not fetch anything that a schema refers to,
// and must not keep an id from answering that records were written with.
//
// A request is throttled, authorized, and then read. It copies what it needs from the catalog under the store's lock, and parses and
// compares schemas without it, so a slow one delays no other. It reserves memory before each step that expands something.
//
//	handlers (subjects.go, register.go, ids.go, …) ── work.go ──▶ avro, jsonschema, protobuf: whether a schema is valid,
//	   │ view, change                                             and what it can read
//	   ▼
//	store (store.go) ── records ──▶ catalog: subjects, versions, ids, configuration
//	   │
//	   ▼
//	storage: the topic, from any node
//
// Reading order: registry.go has the routes, change.go how changes are made, registration.go the rules for a new schema,
// lookup.go when two schemas are the same, and contract.go how metadata and rules are handed on.
//
// # Rare cases of schemas
//
// A registration or lookup compares the schema as it is written, with its references, metadata and rules. Whitespace and the order of JSON
// keys don't count, and with normalize neither does any other order without a meaning. The order of Protobuf's messages always counts,
// since records name their message by position.
//
// A reference with the version -1 is stored with the latest version. A new schema can't refer to a soft-deleted version, not even
// indirectly, unless the subject has the mode IMPORT or validateNewSchemas is off.
//
// Aliases are rejected because permissions follow the name of a subject. Settings are inherited one by one, so that a subject's own level
// does not turn off the rules for all subjects. A lookup stays in one context, since ids of different contexts can be equal.
//
// Among a schema's direct and indirect references, each name stands for one schema. As in Confluent's serializers, the first occurrence
// wins, depth first.
//
// The name of a reference is what $ref says, or the same address relative to the schema's $id, or an unambiguous end of that address.
//
// Unlike Confluent's comparison of JSON Schemas, Troupe's rejects a narrower patternProperties, propertyNames, contains or if, a new name
// in required that properties does not list, and another type under "connect.type": "bytes".
//
// The readable rendering of values covers the logical types of Avro, Kafka Connect and Debezium, and those of confluent.type and
// google.type. In an Avro union that also has string, a date is written with its type, as in {"int": "2026-01-31"}.
//
// # Rules and metadata
//
// A registration with ruleSet or metadata and without a schema adds a version with the latest schema. New versions get the defaultRuleSet
// and defaultMetadata of the configuration, unless they have their own of the same name, and get overrideRuleSet and overrideMetadata in
// any case. With compatibilityGroup, only versions with the same value of that metadata property are compared.
package registry
