// Package streams tests that applications of gateway/client/streams have each result exactly once while instances and nodes fail: in the
// simulator, with real processes, and with Apache Kafka. In the simulator, Kafka's protocol needs go test -tags synctests.
// It also has the state that earlier releases have stored (stored_test.go).
package streams
