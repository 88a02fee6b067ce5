// Package server lets NATS clients connect, by TCP and WebSocket, and limits what they can cost the node. It knows nothing of
// the API's requests. There are two embedded NATS servers that clients can connect to:
//
//   - Clients that don't authenticate connect to the node's own server, which is part of the bus (actors/network/bus) and has routes
//     to the other nodes. node_server.go adds the listeners to it.
//   - Clients that authenticate connect to a second server (login_server.go), which has accounts of its own and no routes.
//     gateway/nats/access passes their requests on.
//
// On both, a client may publish requests below "troupe.", and receive answers, tails and deliveries. It can't answer for the
// node or send messages to another client (limits.go).
//
// pace.go slows down clients that publish faster than this node processes, by TCP (listen.go) and WebSocket (websocket.go). slow.go
// disconnects clients that read too slowly and delay others, and buffers.go those for which a server holds too much.
// admission.go limits the connections of the second server before and after authentication, and full.go names the limits.
// writes.go lets the messages for a crowd of subscribers gather, so that each connection gets them in one write.
// stop.go lets a node that stops finish what it has read before it disconnects its clients, and close.go keeps slow ones from delaying it.
//
// usage.go reports what each connection does to gateway/broker/activity, unserved.go logs subjects that no node subscribes to, tails.go
// reports the new tails of authenticated clients, and stranded.go disconnects those of a cut-off node. They and the listeners use private
// fields of the NATS server (internals.go, actors/network/bus/private). With a version that lacks one, the servers don't start.
package server
