// Package clientconfig reads how a command connects to a cluster: the properties of a Kafka client, by the names of the Java client
// and of librdkafka. Errors and warnings never show a password or a key.
//
// # Overrides
//
// Flags and variables override --client-config part by part: --tls-ca keeps the file's client certificate, and --tls-cert keeps its CA.
package clientconfig
