// Package defaults runs each row of the README's table of defaults against three nodes of Troupe and, with -defaults.kafka, of Apache
// Kafka. Each node has a file system of its own, so the tests need root.
package defaults
