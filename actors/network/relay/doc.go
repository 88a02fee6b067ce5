// Package relay keeps two nodes connected when their link is broken, as long as a third node has links to both: it
// forwards their frames through that node. Its interface is that of the links (actors/network/peerlink).
//
// Guarantees:
//
//   - A frame arrives whole, at most once, and in the order of its lane while the route stays the same.
//   - A route is found within one beat after both ends have noticed that the link is broken, and dropped a second after
//     its last beat.
//   - While all nodes are linked, the only cost is one small frame for each link that comes up.
//   - A frame is forwarded once only, so there are no routes through two nodes.
//   - A node never accepts relayed frames from a node that it has a link to, except for those of calls (actors/remote). A call
//     is never repeated, so it would wait for its timeout if a link replaced the route while its frame was on the way.
//
// Leader leases depend on the last rule. A replica that loses the link to its leader's node may vote for another leader
// at once, if it has heard nothing from the old leader for longer than a lease lasts. It must not have answered the old
// leader through a relay in the meantime. So a lost link is reported to the partitions first, and then to the relay
// (Relay.LinkDown).
//
// # The life of a route
//
//	node 1                              node 3                             node 2
//	link to 2 breaks                                                       link to 1 breaks
//	  neighbours {3}  ─────────────────▶
//	  relayed to 2: neighbours {3}  ───▶  has a link to 2: forwards it ──▶ a route to 1, over 3: Up(1)
//	  a route to 2, over 3: Up(2)  ◀────  forwards it  ◀────────────────── relayed to 1: neighbours {3}
//	  frames for 2  ───────────────────▶  ────────────────────────────────▶ handled as frames of 1
//	link to 2 comes up: the route ends
//
// routes.go is a pure state machine that decides on routes, relay.go carries out its decisions, and frame.go is the
// wire format. Nodes of releases without this package send no neighbours, so no frames are relayed through them.
package relay
