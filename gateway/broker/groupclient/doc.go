// Package groupclient uses consumer groups for callers that can wait, such as HTTP handlers. It passes their requests to
// gateway/broker/groups, which authorizes and charges them, and waits for the responses.
//
// A Member (member.go) acknowledges only what its client has received, so the rest is delivered again. It collects the batches of a pull
// as far as there is memory for them (deliveries.go), and decompresses them one at a time, within the reservation of the request's context
// (gateway/budget). The package keeps nothing of a request that was given up, and a client that reads slowly delays no other.
//
// A request keeps the slices that it was called with, also after it was given up: callers must not change them.
package groupclient
