// Package streamsgroup describes streams groups (KIP-1071) through Kafka's protocol, which kadm can't. Commands, the console, links and
// the Go client use it, also with Apache Kafka.
package streamsgroup
