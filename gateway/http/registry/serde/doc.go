// Package serde converts keys and values between JSON and the bytes that serializers of the schema registry write: a zero, the id of the
// schema in four bytes, and the value in the format that the schema has. It also reads those whose id is in a header (schemaid).
//
// A client that reads needs Read on one subject that has the schema, and one that writes Read or Write. The subjects T-key and T-value
// follow topic T, so the rights to the topic suffice for its records. A value whose JSON is above a limit is refused while it is
// converted, and each conversion reserves its memory in the request's reservation first.
// The package keeps parsed schemas, as many as maxCached allows, and nothing else.
package serde
