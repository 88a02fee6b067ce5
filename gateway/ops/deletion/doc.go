// Package deletion finds out which records a change would delete, so that the command line and the console can ask first.
//
//	change.go    a change of configs
//	limits.go    what a topic's configs let a node delete, and which of these limits a change tightens
//	configs.go   the limits of each partition after a change of a topic's or the brokers' configs
//	count.go     the records beyond these limits
//	loss.go      the result, and its wording
//	records.go   deleting the records before an offset or a time
//
// Records are counted by their offsets, so transaction markers and the gaps of compaction count, too. What can't be found out is reported
// as unknown, and never as nothing. Kafka's own requests don't pass through here.
package deletion
