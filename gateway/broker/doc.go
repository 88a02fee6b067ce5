// Package broker is the one API below the protocols. Kafka, NATS and HTTP decode a request, call it, and encode the result.
//
// It works from any node. Each call carries the client's identity, and is authorized, charged and bounded here. Calls complete by a
// callback and never block, so actors can use them. The package knows no protocol.
package broker
