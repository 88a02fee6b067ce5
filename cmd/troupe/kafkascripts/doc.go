// Package kafkascripts stands in for the client scripts of Kafka 4.4, as far as health checks and init scripts use them. They have
// Kafka's standard output and exit codes. On standard error there is one line in place of a stack trace. Any other flag or property is
// rejected by name.
//
// script.go runs a script and flags.go parses its arguments. Each other file adapts one script to gateway/ops and the admin client.
// test/dropin compares them with transcripts of Kafka's: what they print, and the state that they leave in the broker.
//
// # Rare cases
//
// In the JAAS file, the first module with a username counts, and ${…} in it is an error. The console producer reports a rejected record at
// once, and continues with the next line.
package kafkascripts
