// Package serde converts keys and values with schemajson and the schemas of the node's own registry, for the REST API and the console.
//
// A client that reads needs Read on one subject that has the schema, and one that writes Read or Write. The subjects T-key and T-value
// follow topic T, so the rights to the topic suffice for its records. A value whose JSON is above a limit is refused while it is
// converted, and each conversion reserves its memory in the request's reservation first.
// The package keeps parsed schemas, as many as maxCached allows, and nothing else.
package serde
