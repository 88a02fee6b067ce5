// Package consume serves NATS clients that read: by fetching from partitions, by tailing topics, and as members of
// consumer groups. gateway/nats/protocol defines the requests and answers.
//
// A client that is connected to any node can read every partition and join every group. Memory is bounded by what
// members may have in flight, and by the maximum number of members. A slow client delays no others. A member whose
// client is gone leaves its group. The package must never block an actor, except to read from a file or to send a
// member's large record, and must never let a client make it publish to a subject that is not meant for answers.
//
// # Components
//
//	session   one actor per group member with a client on this node. It executes what gateway/broker/member decides:
//	          it sends requests to coordinators (coordinator.go), reads local partitions from their views
//	          (session_fetch.go), fetches others from their leaders over LeaderFetchSubject (pieces.go joins split
//	          batches, remote_fetch.go detects leaders that are gone), and publishes to the client (sender.go,
//	          message.go)
//	reader    one actor per partition that this node leads, except for idle ones that nobody reads. It answers
//	          LeaderFetchSubject for clients and for the sessions of other nodes, and publishes the tail (tail.go)
//	fetches   fetches.go passes requests on FetchSubject, from clients that don't know the leader, to the right reader
//	large     large.go decodes batches that expand to much in the background, within the node's budget
//	shares    shares.go has what is limited for each principal, and tells leaders whose fetch they serve
//	quotas    quotas.go charges what clients read, and lets sessions wait while a quota is used up
//	requests  the dispatcher, one actor that decodes the requests on GroupSubject and passes them to the session
//	          (requests.go); offsets.go handles those without a session
//
// Any node can answer a group request; NATS prefers the one that the client is connected to, and the member's session
// lives there. A node that takes over a member notifies the others, so that the previous one drops its session. If that
// notification is lost, the old session ends when it has received no request for the session timeout.
//
// Reading order: consume.go, requests.go, session.go, session_fetch.go, remote_fetch.go, coordinator.go, reader.go,
// reader_fetch.go, tail.go.
package consume
