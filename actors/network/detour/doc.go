// Package detour leads the routes of a node's NATS server (actors/network/bus) to other nodes through peer listeners, in three cases:
//
//   - The link to a node uses TLS. Its route then uses TLS, too.
//   - The link to a node is broken, and it is reached through a third one (actors/network/relay). NATS only forwards a message over
//     a direct route.
//   - The link to a node works, and no route comes about: its port is blocked, its address is wrong, or the server can't look up its
//     name. watch.go notices that, probes the listener until it responds again, and reports the routes that are bypassed or missing.
//
// For each such node, this node listens on loopback for its own NATS server, and relays each connection to the other
// server's route listener. Of the two nodes, the one with the lower id does this.
package detour
