// Package member is the state machine of a consumer group member that a node runs for its client. Its inputs are the client's
// requests, the answers of the group's coordinator and of the partitions' leaders, and the time. Its outputs are the
// requests and messages to send. The caller, a session in gateway/broker/groups, executes them.
//
// Deliveries that the client did not receive are sent again when it asks as gateway/nats/protocol describes. Never
// more is in flight than the client allows. Records of a partition are only delivered between its assignment and its
// revocation by the coordinator. A partition is given up only when the client has finished with it, or never knew that
// it had it. The member leaves the group when its client has been silent for the session timeout. The package must
// never do I/O or read the clock.
//
// # The events of one pull
//
//	session  Pull                  → member   the first pull joins the group
//	member   Heartbeat             → session  a heartbeat (KIP-848) for the group's coordinator
//	session  HeartbeatAnswered     → member   the assignment
//	member   FetchOffsets          → session  a request for committed offsets
//	session  OffsetsFetched        → member
//	member   Fetch                 → session  a fetch from one partition's leader
//	session  Waiting               → member   no records yet, so the next partition can be fetched
//	session  RunFetched, Fetched   → member   batches, and the end of the fetch
//	member   Deliver, SendStatus   → session  messages, and finally a status
//
// Reading order: member.go (the state and the requests), settings.go (what a client says about its member), membership.go
// (joining, heartbeats, assignments), revocation.go (when a partition is given up), positions.go (where each partition continues,
// commits and seeks), starts.go (where it begins), recreated.go (commits for a deleted topic), late.go (acknowledgements that come too
// late), fetching.go (reading a partition), turns.go (which one is read next), deliveries.go (sending, acknowledging and resending),
// room.go (memory for that), effects.go, decoding.go (batches that expand to much).
package member
