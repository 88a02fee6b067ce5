// Package groups runs members of consumer groups for clients that do not speak Kafka's group protocol, and serves the requests to a
// group that need no member: describe, commit and seek. Requests and responses are those of gateway/broker/model.
//
// A protocol decodes a Request and passes it to Serve, with an Output that encodes what comes back. Authorization, quotas and each
// principal's shares are applied here. Memory is bounded by what members may have in flight, and by the maximum number of members. A
// slow client delays no others. A member whose client is gone leaves its group. The package must never block an actor, except to read
// from a file or to send a member's large record.
//
//	request.go        a request, and what it counts while it is queued; caller.go has its client and its Output
//	dispatch.go       passes a request to its member's session, which it opens for the first pull or push
//	session.go        one actor per member. It executes what gateway/broker/member decides
//	session_fetch.go  reads partitions of this node from their views, and others from their leaders
//	session_quota.go  the quota of its client
//	coordinator.go    heartbeats and retries; commits.go keeps a retried commit from undoing a later one
//	offsets.go        commits, and the requests without a session; sessionless.go has their commits and heartbeats
//	rights.go         what each request needs, and the end of what a client may no longer do
//	stop.go           what a node's stop does to sessions, and to requests that wait for coordinators
//
// A member's session lives on the node that gets its requests. A node that takes over a member notifies the others, so that the previous
// one drops its session (takeover.go). The notification has a version, so that a late one spares a newer session, and is repeated to a
// node that could not be reached. If it is lost all the same, the old session ends after the session timeout without a request.
package groups
