// Package operate answers the administration requests of NATS clients: topics, configs, groups, and producer ids
// (gateway/nats/protocol, AdminSubject).
//
// Requests are decided in the same place as those of Kafka clients: changes by the controller (gateway/broker/admin), groups
// by their coordinators. Each request is answered once, with Kafka's error codes, and with a separate error for each
// item that failed. The number of requests in flight is bounded. The package must never block the reading goroutine.
//
// Reading order: requests.go (receiving and answering), topics.go, changes.go, groups.go,
// transactions.go.
package operate
