// Package dropin translates the settings of a Kafka container into those of a node, by the rules of the images apache/kafka,
// confluentinc/cp-kafka and bitnami/kafka. What would be less secure than in Kafka, or would form separate clusters, is an error that
// names the remedy. Errors and notes name variables, and never a value that may be a password.
//
// translate.go has the order of the steps. Each takes Kafka's properties that it understands out of one map, and those that remain become
// broker configs: variables.go, placeholders.go, listeners.go, tls.go, sasl.go, topics.go, quorum.go, directories.go and configs.go. A
// container that is only a controller runs no node, and introduces the brokers to each other (rendezvous.go). It can't be a voter
// beside nodes (voters.go).
//
// The image's files are in cmd/troupe/packaging/dropin, and Kafka's client scripts in cmd/troupe/kafkascripts. client.go finds
// their credentials in the JAAS file.
//
// # Signals
//
// If the container's first process is a shell that has sourced bash-config, as in Testcontainers' Go module, it passes SIGTERM on and waits
// for the node.
package dropin
