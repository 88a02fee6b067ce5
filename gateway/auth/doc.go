// Package auth decides who a client is and what it may do, for every protocol.
//
// A connection logs in once and gets a Session. The requests that arrive on it are from a Client: the principal, the
// address and the client id. The Authority evaluates the cluster's ACLs for a client, an operation and a resource. Principals,
// operations and ACLs are Kafka's. Which operations a request needs is decided by gateway/broker/rights, the only package that
// may have ACLs evaluated. Rules and Preview only explain what ACLs would do.
//
// Every check of a password, in any protocol, passes one throttle (throttle.go), which slows down guessing.
//
// A node that is cut off from the metadata log keeps its users and ACLs. An operator can bound for how long (staleness.go).
package auth
