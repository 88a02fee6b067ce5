// Package protocol defines the API between NATS clients and the node: subjects, headers, and which type of
// gateway/broker/model each JSON body has. Both the server side (gateway/nats) and the Go client (gateway/client) use these
// definitions; authors of clients in other languages find them described in docs/reference/nats-api.md.
//
// Every topic and every group has exactly one token in a subject, and parsing that token returns the original name. The
// package does no I/O.
//
// Reading order: subject.go, header.go and publish.go for publishing, consume.go and group.go for consuming, admin.go.
package protocol
