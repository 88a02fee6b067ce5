// Package nats is Troupe's API for NATS clients. Any NATS client, in any language, can publish and consume without a Troupe library,
// and sees the same topics, offsets and groups as Kafka clients do. docs/reference/nats-api.md is the manual: it has every subject, header,
// error and permission.
//
// The code is in the sub-packages: protocol defines every subject, header and body in Go; publish, consume and operate implement them;
// led holds the subscriptions of partition leaders; access authenticates and authorizes clients; server runs the node's NATS server, and
// wire speaks the NATS protocol to it; payload bounds what JSON requests expand to. The state machine of a consumer group member is
// gateway/broker/member.
//
// A client that is connected to any node reaches every partition and every group, over the routes between the nodes. Errors have
// Kafka's codes and names. One client must never block another.
package nats
