// Package anygroup describes groups of any type through Kafka's protocol, which has another request for each type. Commands, the console,
// links and the Go client use it, also with Apache Kafka.
//
// It must never report that a group does not exist because its coordinator has failed to respond.
package anygroup
