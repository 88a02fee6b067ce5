// Package consume serves NATS clients that read: by fetching from partitions, by tailing topics, and as members of
// consumer groups. gateway/nats/protocol defines the requests and answers.
//
// A client that is connected to any node can read every partition and join every group. A slow client delays no others. The package must
// never block an actor, except to read from a file or to send a member's large record, and must never let a client make it publish to a
// subject that is not meant for answers.
//
// # Components
//
//	requests  requests.go decodes the requests on GroupSubject, on one actor, and passes them to gateway/broker/groups. It encodes
//	          what comes back as messages (sender.go, message.go)
//	workers   workers.go passes the requests to share groups to gateway/broker/share, and handover.go sends the records that they take
//	reader    one actor per partition that this node leads, except for idle ones that nobody reads. It answers
//	          LeaderFetchSubject, and announces the tail (tail.go, tail_news.go, tail_moves.go). gateway/broker/fetch reads for it
//	feed      one actor per topic that this node's clients tail. It reads what leaders announce (feed.go), and sends it (feed_send.go).
//	          tail_gap.go tells the subscribers what was skipped
//	fetches   fetches.go passes requests on FetchSubject, from clients that don't know the leader, to the right reader
//	rack      rack.go serves those from a follower in this node's rack instead, with a reader for each partition that is read so
//	failover  failover.go passes waiting fetches to such a reader when their leader changes
//	large     large.go sends batches that expand to much, which gateway/broker/expand decodes in the background
//	shares    shares.go has what is limited for each principal, and tells leaders whose fetch they serve
//	turns     turns.go gives up the turn of a fetch that waits for object storage
//	stranded  stranded.go finds the clients that a cut-off node can serve nothing
//	quotas    quotas.go charges what clients fetch
//	stop      stop.go has the steps of a node's stop
//
// Any node can answer a group request; NATS prefers the one that the client is connected to, and the member's session lives there.
//
// Reading order: consume.go, requests.go, reader.go, reader_fetch.go, tail.go, feed.go.
package consume
