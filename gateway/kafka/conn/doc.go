// Package conn serves connections of Kafka's protocol: frames and headers, memory budgets, and replies in the order of
// the requests. It knows no API. Its caller, gateway/kafka, passes in a table of APIs (Table) that decode requests and
// handle calls.
//
// The files, in the order in which a request passes through them:
//
//	server.go      accepts connections on a listener, and closes idle and stalled ones
//	login.go       finishes the TLS handshake, and bounds clients that have not logged in
//	shares.go      bounds the connections of one principal
//	connection.go  reads and handles the requests of a connection, one after the other
//	frame.go       reads a frame into a pooled buffer (buffer.go), within the budget for frames
//	header.go      parses the API key and version, for which api.go finds the API
//	memory.go      reserves what a request expands to
//	call.go        takes the handler's answer, from any goroutine
//	reply.go       encodes and writes answers in the order of the requests
//	               (response_size.go reserves the memory for large ones)
//	sendfile.go    sends records in large answers from the page cache to the socket
//	activity.go    counts requests for their clients
//
// conversation.go drives a connection without sockets and goroutines, for simulations.
//
// A handler is a state machine: it is called on the connection's goroutine, starts its work, and returns. It
// continues later through Call.Resume, on the same goroutine. As in Kafka, a request begins only when all earlier
// requests of its connection are answered. The exception are pipelined APIs: their requests may begin while earlier
// ones are in flight, once those have called Call.Started.
//
// Guarantees:
//
//   - Replies leave in the order of a connection's requests.
//   - Memory is bounded by the budgets, whatever clients send, and each principal has a share of them.
//   - A frame that can't be parsed, or a handler that panics, closes its own connection and nothing else.
package conn
