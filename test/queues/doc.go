// Package queues tests share groups with Kafka's protocol: their behaviour on a real node, and their promises under faults, in the
// simulator and with real processes. Its member speaks the protocol itself, so a test knows when each request was sent.
package queues
