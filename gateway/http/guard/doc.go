// Package guard keeps the requests of the REST API and the console within the node's memory budget (gateway/budget) and within the
// permissions of their clients, for as long as they last.
//
// Memory. A request has one reservation that may wait, that of its context. Only the handler's goroutine uses it. What other
// goroutines fetch for the request, or what the request keeps while they wait, has a reservation that only grows with TryGrow. Such a
// reservation is never the overdraft, so nobody waits for it in a circle.
//
// Slow clients. A response holds memory until its client has read it. While the principal's share is used up and requests wait for
// memory, a client that has delayed its response for maxBlockedTime is disconnected.
//
// Withdrawn access. A request that reads records ends when its client loses Read on the topic, or its credentials become invalid.
//
//	guard.go    calls, and what ends them
//	body.go     reads a body, and reserves what decoding it takes
//	record.go   copies a record out of its batch
//	write.go    writes a response
package guard
