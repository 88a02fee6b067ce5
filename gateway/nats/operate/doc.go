// Package operate serves the administration requests of NATS clients: topics, configs, groups, producer ids and transactions
// (gateway/nats/protocol, AdminSubject).
//
// It decodes a request, calls gateway/broker, which authorizes and carries it out, and encodes the result. Each request gets one
// response, with Kafka's error codes, and with a separate error for each item that failed. The package must never block the reading
// goroutine.
//
// requests.go receives and responds. verbs.go has the broker's method for each verb.
package operate
