// Package gateway has no code. The packages below it turn clients' requests into messages to actors, and hold what is built on those
// requests: copies between clusters, the operators' tools and the Go SDK. They reach partitions and coordinators through actors/msg, and
// read the cluster's state from coordinator/metadata.
//
// The protocols decode and encode. None of them evaluates ACLs itself:
//
//	kafka     Kafka's protocol, with a numbered file for each API; kafka/conn has the connections
//	nats      the NATS API; nats/protocol defines its subjects and headers, and nats/server admits its clients
//	http      metrics, probes and /admin, with http/rest, http/registry and http/console
//
// What the protocols share exists once, below them:
//
//	broker    append, read, groups, queues, delays and administration, from any node
//	auth      authentication and ACLs; broker/rights says which permissions an operation needs
//	quota     client quotas
//	budget    each principal's share of the node's memory
//	validate  checks records against the batch format and their topic's configs
//	audit     the audit log: one line for each administrative change
//	spelling  recognizes misspelled names; strictjson decodes JSON without losing a part of it
//	due       the headers and the cursor of delayed delivery, which clients use too
//
// The other folders also run outside a node, in commands or in users' programs:
//
//	schema    Avro, JSON Schema and Protobuf, the registry's state, and conversion from and to JSON
//	mirror    links, imports, backups and the moves of applications; mirror/kinds lists the state that each carries
//	ops       the administration that commands and console share; ops/clusterhealth alone judges the cluster's health
//	client    the Go SDK, with serializers and stream processing: the only public Go API in this folder
//
// clientinternal has the parts of the Go SDK that only Troupe's own packages use. It gets them through internal/bridge.
//
// Begin with gateway/broker/doc.go, and then follow a record through gateway/kafka/00_produce.go. ARCHITECTURE.md draws the layers, and
// names the paths that bypass the broker.
package gateway
