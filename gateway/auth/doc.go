// Package auth decides who a client is and what it may do, for every protocol.
//
// A connection logs in once and gets a Session. The requests that arrive on it are from a Client: the principal, the
// address and the client id. The Authority evaluates the cluster's ACLs for a client, an operation and a resource. Principals,
// operations and ACLs are Kafka's. Which operations a request needs is decided by gateway/broker/rights, the only package that
// may have ACLs evaluated. Rules and Preview only explain what ACLs would do.
//
// A client that authenticates with an identity provider's token also has the token's groups (groups.go), to which ACLs for Group:NAME
// apply. They travel with the principal: to other nodes, and into sessions, delegation tokens and the principal of dead letters.
// Quotas and shares of memory belong to the principal alone.
//
// Topics that hold the records of another one are restricted by that one's ACLs: see copies.go and originals.go.
//
// Every check of a password, in any protocol, passes one throttle (throttle.go), which slows down guessing.
//
// A node that is cut off from the metadata log keeps its users and ACLs, by default for a minute (staleness.go).
//
// # The path of authentication
//
//  1. A listener knows clients by a TLS certificate (actors/network/certificates/store.go), by SASL (gateway/kafka/login.go), by what a
//     NATS client connects with (gateway/nats/access/login.go), or by what each HTTP request carries (gateway/http/login.go). That of a
//     browser is the cookie of a session (gateway/http/session).
//  2. gateway/auth verifies the credentials against the static configs, or against the users and tokens in the cluster's metadata. The
//     result is a principal, the same in every protocol. Until then a connection may send little, and is the first to be closed when there
//     are too many.
//  3. The node that decodes a request checks its rule in gateway/broker/rights, before anything is looked up. There is one rule for each
//     thing that a client does, the same in every protocol, and only the rules have authority.go evaluate ACLs. gateway/broker checks its
//     own calls. What a protocol serves itself it checks with the same rules: gateway/kafka/rights.go, gateway/nats/access/requests.go,
//     gateway/http/routes.go. What the request expands to is reserved from gateway/budget before it is allocated
//     (docs/reference/limits.md).
//  4. gateway/quota charges what the request used, and says for how long the client is not read after its answer.
//  5. When a user, a token or an ACL changes, every node follows within a second: connections whose credentials are no longer valid end,
//     and waiting requests are checked again. A node that is cut off does not; staleness.go bounds how long it serves without a
//     confirmation of its metadata (coordinator/controller/member.go).
package auth
