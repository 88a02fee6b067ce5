// Package schemaclient is the client of a schema registry with Confluent's HTTP API, for the serializers of the Go client
// (gateway/client/serde) and the command line. It must not depend on a broker or on the parser of any type of schema.
//
// client.go sends requests, with retries and failover, and schemas.go has the requests that both users need. cache.go keeps what they
// make of the responses.
package schemaclient
