// Package serve is `troupe serve` and `troupe config`. It combines flags, variables and the file into a node's settings (settings.go),
// tunes the process, and runs the node that cmd/node puts together. Under the name of Kafka's start script, it takes Kafka's configuration
// (kafka_server.go).
//
// Every setting has the same name as a flag, as an environment variable and as a key of the file. When a node serves clients, it prints one
// line on standard output. Everything else that it reports goes to standard error.
package serve
