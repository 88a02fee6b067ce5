// Package providers resolves the placeholders of Kafka's config providers (KIP-421):
//
//	${env:NAME}               an environment variable
//	${file:PATH:KEY}          a value in a file of properties
//	${directory:PATH:NAME}    the content of a file
//
// It is for a process's own configuration. A client that could have a placeholder resolved could read the node's files and variables, so
// only the command line imports this package.
//
// A text must be resolved once: what a provider returns may look like a placeholder. Errors never show what a provider returns.
package providers
