// Package bus connects the nodes of a cluster by publish and subscribe. Every node embeds a NATS server, the servers
// are joined by routes, and all nodes receive what one of them publishes. The bus carries hints (which nodes are up,
// which node leads a partition, which group members a node serves) and small requests between actors (actors/remote).
// Replication goes over the peer links (actors/network/peerlink). The routes also carry the records that NATS clients
// exchange with a partition's leader on another node.
//
// A node whose NATS clients authenticate runs a second NATS server for them (gateway/nats/server). That one has no routes and is no
// part of the bus: gateway/nats/access passes its clients' requests on.
//
// A message is delivered at most once, to the subscribers of that moment, in the order in which a node published on the
// subject. Messages can be lost: a subscriber that can't keep up loses messages, which are counted, and delays no other
// subscriber. So every message must be idempotent, and must be repeated, or be a request with a deadline that is
// retried. Nothing may be decided by what the bus reports; only raft fences a leader. No goroutine of the package
// outlives Close.
//
// # How it is built
//
// server.go configures the embedded server: no signal handlers, no JetStream, no HTTP monitor, no system account.
// auth.go authenticates connections and puts each into one of three accounts, which share no subjects:
//
//   - BUS, for the node's own connection, which is made in memory and not through a socket;
//   - CLIENTS, for NATS clients that connect by TCP or WebSocket without authentication, and for this node's internal
//     connections that answer them or relay for the second server (gateway/nats);
//   - LOCAL, for the connection that sends tails to the subscribers of this node alone (local.go).
//
// The listeners for clients, and what limits clients, are added by gateway/nats/server through Options.Clients. bus.go holds the node's
// own connection, subscribe.go its subscriptions. gather.go passes the server's small buffers to the gateway's connections together.
// The package private lists the server's private fields that Troupe uses.
//
// # Routes
//
// Two servers join if they have the same secret and the same cluster id, which is NATS's cluster name. There is one TCP
// connection per pair of nodes. Servers gossip the addresses of other servers, so a node that knows one other soon
// knows all. A silent route is closed after three pings, a second apart, or more with SetPatience, and redialled every
// second. What a route queues for a stalled peer has no limit of its own, but the route is closed soon.
//
// A message crosses one route only. If the connection between two nodes is broken or blocked, actors/network/detour gives
// their servers another address to reach each other.
//
// # Subjects
//
// All subjects of the account BUS begin with "troupe." and one of the words below. Routes forward these, and those
// between clients and leaders (RoutedSubjects). A node id is one token of a subject:
//
//	troupe.news.<kind>           hints for all nodes: partition leaders, members of groups
//	troupe.news.tails.<to>       the ends of the tails that the clients of node <to> subscribe to (gateway/nats/consume)
//	troupe.presence.<from>       every 250 ms after Announce: which nodes the sender hears (actors/network/bus/presence)
//	troupe.actor.<to>.<from>     a request for an actor of node <to>, or the answer to one (actors/remote)
package bus
