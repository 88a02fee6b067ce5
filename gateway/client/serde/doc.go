// Package serde converts the keys and values of messages to and from Go types. The manual is docs/build/schemas.md.
//
// A Serde[T] is a serializer and a deserializer for one type. This package has those without a schema: String, Bytes, Int64 and JSON.
// Those that use a schema registry and Confluent's wire format are in packages of their own, so that a program compiles only the
// formats that it uses:
//
//	avroserde    Avro, for structs and maps
//	protoserde   Protobuf, for generated messages
//	jsonserde    JSON that is validated against a JSON Schema
//
// They take a Registry, which is Troupe's or any other with Confluent's API, and a Config. A Topic pairs the serdes of a topic's
// keys and values:
//
//	orders := serde.Topic[string, Order]{Name: "orders", Key: serde.String(), Value: serde.JSON[Order]()}
//	m, err := orders.Encode(ctx, "alice", Order{Item: "apple"})
//	key, order, err := orders.Decode(ctx, m)
//
// Topic.Handler and Topic.Publish do the same for the handler of a group, and for a publisher. For tests, test/serdetest has a
// registry in memory.
//
// # Null
//
// If T is a pointer or an interface, nil stands for null, which as a value is a tombstone. So does the nil slice of Bytes. Other types
// have no null: decoding one fails with ErrNull, rather than returning a zero value. Nullable makes a Serde[*T] of a Serde[T].
//
// # Errors
//
// An error that matches ErrInvalid concerns this one key or value, and a retry would fail again: skip the message, or send it to a
// dead-letter topic. Other errors concern the registry or the configuration, and would affect the next message, too. An error response
// of the registry is a *RegistryError.
//
// # Implementation
//
// The package must not import a broker or the library of any format. gateway/schema/schemaclient sends the requests, and internal/binding
// has what the formats share: subjects, ids, caches and the wire format.
//
// # Requests
//
// Each serde caches the last 1,000 subjects that it wrote to and the last 1,000 schemas that it read with, and needs no registry for them.
//
// # Rules
//
// A serde executes no rules. So encoding fails if the schema, or the latest version of its subject, has an encryption rule. While a subject
// is in use, its latest version is requested every 30 seconds in the background, and a new rule takes effect within a minute. If that
// request fails, the last result stays. Troupe shows the rules to each producer. If another registry denies the request, a serde
// knows only the rules of the schema that it registers.
//
// # Avro
//
// Values are resolved from the writer's schema to the serde's schema. A time with another unit, or a decimal with another scale, is an
// error. When you encode a map as a record, a key that the record lacks is an error. In a union, a map is written as the first branch that
// takes all its keys and values. To choose another one, name the type: map[string]any{"shop.Card": card}.
package serde
