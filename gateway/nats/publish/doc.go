// Package publish appends the messages that NATS clients publish (gateway/nats/protocol) to partitions.
//
// It gives publishers the guarantees of a Kafka producer. An answer is sent only when acks is satisfied. The messages
// of one client for one partition are appended in order. A message with a sequence number of an idempotent producer, or
// with a message id, is not stored twice. An error has Kafka's code, and says whether anything was appended. A message
// that can't be appended is answered with an error or, if it has no reply subject, counted and logged.
//
// Memory is bounded. When the limit is reached the package stops reading, which in turn slows the publishers
// (Options.Pace). Messages for a partition that makes no progress for a while are refused, so that others can continue.
// The package never blocks on a partition, and all of its state can be restored from the log, so any new leader's node
// can take over.
//
// Batches that are slow to validate must not stop the reading for everybody. If their message names its principal, they wait in
// that principal's backlog, with its later messages, and only its own connections are paused.
//
// # The path of a message
//
//	wire              delivers a message; the reading goroutine does all further steps, up to the partition's queue
//	interest.go       subscribes to the subjects of topics, and of the partitions that this node leads (gateway/nats/led)
//	topics.go         picks the partition of a message that names only a topic, and forwards it if another node leads it
//	create_topics.go  creates a missing topic, and holds its messages until it exists
//	parse.go          parses the headers
//	options.go        rejects those that would have no effect, or warns of them
//	appender.go       collects the messages that arrived together into one batch per partition, and queues it
//	backlog.go        counts what waits for a validation, by principal, and has the publishers' nodes pause them
//	broker/produce    validates it, leaves out known message ids, and posts it
//	forward.go        forwards messages to other leaders, no faster than their nodes process them
//	load.go           stops reading while too much is in flight
//	pending.go        receives the partition's answer
//	answer.go         answers the publishers
//	stop.go           lets a node that stops wait for these answers (unanswered.go), also for those of other leaders
package publish
