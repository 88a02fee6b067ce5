// Package remote sends requests to actors on other nodes and returns their answers. For example, a node sends admin
// requests to the controller on the node that leads the metadata log.
//
// Guarantees:
//
//   - A request is delivered at most once. The messenger never resends one, so a caller that retries must use idempotent
//     requests.
//   - Every accepted request is answered: by the actor, or with REQUEST_TIMED_OUT if no answer arrives within ten
//     seconds or the node is known to be dead. REQUEST_TIMED_OUT means that the outcome is unknown.
//   - Sending never blocks. The requests that wait for answers are bounded, in number and in bytes.
//   - Only the requests in the registry are accepted from other nodes.
//
// # How a request travels
//
//	System.At(3, "controller").Post(m)
//	   │ Messenger.Send (send.go): the registry (codec.go) encodes m as JSON, the table (pending.go) keeps m and its deadline
//	   ▼
//	frame (frame.go) ── over the bus if node 3 is heard there, else over the peer link ──▶ Messenger.receive (receive.go) on node 3
//	                                                                                        │ Lookup("controller").Post(copy)
//	                                                                                        ▼
//	m.Done ◀── Messenger.handleAnswer: the copy's answer fields are put into m ◀── frame ◀── the copy's Done, on the actor's step
//
// The bus or the link is chosen for each frame, so an answer may come back by the other one. A frame that one of them
// has accepted is never sent over the other. A node that does not host the actor answers at once with
// NOT_LEADER_OR_FOLLOWER.
//
// # The registry
//
// The files codec_*.go list the requests that can be sent, each with
// a name, a version and the actors that accept it. A request's JSON fields are sent to the actor, in JSON or, for the two
// requests that every transaction needs, in a shorter format. Its answer is a separate value,
// built from the fields of the copy on the remote node and copied into the original request. An error is sent as its
// Kafka code and its text.
//
// Fields may be added within a version. A node that does not know a request, or knows another version of it, answers
// with UNSUPPORTED_VERSION.
//
// # Calls
//
// Records don't travel that way. Calls (calls.go) carry a small head and a binary body of up to 128 MiB in each direction, between
// the brokers of two nodes, over the bulk lane and never over the bus. They have their own timeout, and can be cancelled.
//
//	Send ── open: head, size ──▶ the handler reserves memory, and calls Receive
//	     ◀─ pull ──────────────                                                  a body of less than 1 MiB comes with open
//	     ── piece, piece ──────▶ Respond, whose body travels in the same way, after Request.Accept
//
// A call is delivered at most once, and calls may overtake each other. Only a window of bytes is on its way to a node at a time
// (call_peer.go), so raft's entries neither find the lane full nor wait behind a large body, and small calls pass between its pieces.
// The rest stays in the memory of the caller, who has reserved it. A frame that is lost fails its call, at the latest by the timeout.
package remote
