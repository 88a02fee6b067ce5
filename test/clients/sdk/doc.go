// Package sdk tests the Go client (gateway/client) as its users see it. The contract suite, the table behaviour in worlds_test.go, runs
// over NATS, WebSocket and Kafka's protocol, with the fake, and in the long set against Apache Kafka. So a test that passes with the fake
// says something about a real cluster. TestEveryOptionHasAContractTest keeps the table complete.
//
// The tests use only what the client's package documentation shows.
package sdk
