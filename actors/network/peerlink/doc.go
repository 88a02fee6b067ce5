// Package peerlink connects each pair of nodes by one link. A link has two framed TCP connections, called lanes: small
// urgent frames go on the urgent lane, so that they never wait behind large frames on the bulk lane.
//
// Guarantees:
//
//   - A frame arrives whole, once, and in the order of its lane, or not at all.
//   - There is at most one link between two nodes, whichever of them dials.
//   - The data queued for a peer is bounded in bytes. Send never blocks, and nothing is queued while the link is down.
//   - A peer that is dead, unreachable in one or both directions, or no longer reading is detected in about a second
//     and Options.Patience. Down is then called, exactly once for each Up.
//   - A broken link is dialed again at once, and after failed attempts at intervals of up to a second.
//
// Partitions replicate over the links, and actors use them for requests. The package does not know what the payloads
// mean.
//
// # The life of a link
//
//	lower node id                                         higher node id
//	  connects, hello(urgent, session 7)  ──────────────▶  checks cluster, node ids, Admit, and for an existing link
//	                                      ◀──────────────  welcome, or refusal with the reason
//	  connects, hello(bulk, session 7)    ──────────────▶
//	  Up                                  ◀──────────────  welcome, Up
//	  connects, watch(session 7)          ──────────────▶  welcome; the connection is signed and silent from now on
//	  frames, pings                       ◀─────────────▶  frames, pings
//	  Down, both connections closed             ✗          Down, both connections closed
//	  dials again: at once, then after 20 ms, up to 1 s    dials as well after DeadAfter without a link
//
// Both sides check the other's identity (handshake.go, accept.go, dial.go). Each side logs a refusal once per reason,
// however often the attempt is repeated. A restarted process replaces the link of its predecessor; a second data
// directory with the same node id does not. If both nodes dial at once, the attempt of the lower node id wins
// (peer.go).
//
// # How a frame travels
//
// Send (links.go) puts the frame into the lane's queue, or rejects it if the queue is full (queue.go). The lane's
// writer takes all queued frames and passes them to one writev without copying large payloads (writer.go, frame.go).
// The reader on the other side copies each payload once, checks it, and calls the handler for its kind (session.go,
// kinds.go). A slow handler blocks its lane: TCP flow control then stops the sender, whose queue fills up and rejects
// frames. The memory of entries is used again once their receiver has released it (payloads.go).
//
// # Other parts
//
//   - keepalive.go detects dead links.
//   - session_state.go shows leases which life of a link has answered which ping.
//   - watch.go finds out, when a link breaks, whether the remote process has ended.
//   - ask.go sends single requests without a link, when a cluster is founded or joined.
//   - tunnel.go relays a TCP connection through a third node, for protocols that can't use frames.
//   - secure.go adds mutual TLS, with the same bytes inside.
//
// # What TLS costs
//
// BenchmarkBulk streams entries of 64 KiB between two nodes on one machine with two busy cores. In one run, a link
// carried 520 MB/s without TLS and 270 MB/s with it. For each GiB, both sides together used 0.7 s of processor time
// without TLS, and 1.9 s with it. Replication at 100 MB/s thus takes a tenth of a core more.
package peerlink
