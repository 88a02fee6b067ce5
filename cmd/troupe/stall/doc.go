// Package stall says why a command's Kafka clients make no progress. franz-go retries most failures without returning an error, so a
// wrong advertised address would look like an empty topic.
//
// A Watcher reports only what it has seen: an attempt that hangs, or a failure that keeps coming back. The absence of records is neither.
// connections.go follows connections and requests, and codes.go the error codes of responses. Where franz-go has no hook, they read its
// log, and the tests fail if another version words that differently.
package stall
