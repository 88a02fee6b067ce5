// Package interop runs other projects' clients against a real node: kcat, Kafka's Java programs, franz-go, kafka-go,
// and nats-py and nats.js over NATS. The package logins has their logins, and avro compares schemas with Avro's Java library.
//
// The clients are unchanged and run as their users run them. Tests of clients that are not written in Go are long
// tests (test/long). So are the examples of the manual outside its guides (test/guides), which run here as they are printed.
package interop
