// Package msg defines the messages between actors: what each is for, who sends it, who answers it and how. It also
// defines the views through which a session reads a partition without sending a message, and the Walk for readers that must
// not miss a record (walk.go).
//
// Actors are addressed and never imported: the gateway, the partitions and the coordinators import this package and not
// each other. A produce request becomes one Append per partition, a fetch reads Views and registers a Wait if there are
// no records yet, and an admin request becomes a message to the controller.
//
// Each request carries the fields or the callback for its own answer. It is answered exactly once, on the answering
// actor's step, so the callback must not block. An error in an answer has the Kafka error code for the client (errors.go).
package msg
