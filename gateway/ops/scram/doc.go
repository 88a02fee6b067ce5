// Package scram sets and removes the passwords of users over Kafka's protocol, for the command line and the console.
package scram
