// Package auth decides who a client is and what it may do, for every protocol.
//
// A connection logs in once and gets a Session. The requests that arrive on it are from a Client: the principal, the
// address and the client id. The node that decodes a request asks the Authority whether the client may do it, before
// anything is looked up, so that a refusal reveals nothing. Principals, operations and rules are Kafka's.
//
// Every check of a password, in any protocol, passes one throttle (throttle.go), which slows down guessing.
package auth
