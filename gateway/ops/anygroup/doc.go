// Package anygroup describes groups of any type through Kafka's protocol, which has another request for each type. Commands, the console,
// links and the Go client use it, also with Apache Kafka. coordinator.go has the changes of offsets that franz-go does not retry.
//
// It must never report that a group does not exist because its coordinator has failed to respond.
package anygroup
