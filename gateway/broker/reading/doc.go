// Package reading is the policy of readers, above gateway/broker/fetch and below the protocols. It does no I/O and reads no clock.
//
// judge.go says what the error of a fetch means. plan.go applies that to a reader of several partitions, and decides where each one
// starts, whose turn it is, what the quota holds back, and when a response is complete.
//
// Group members and searches use only Judge. A member fills a bounded demand, so it reads one partition at a time, and a search also
// reads backwards. A NATS fetch passes its error to the client. A tail skips what it can't read, since it has nobody to tell.
package reading
