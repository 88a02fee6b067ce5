// Package broker is the one API below the protocols. Kafka, NATS and HTTP decode a request, call it, and encode the result.
//
// It works from any node. Each call carries the client's identity, and is authorized, charged and bounded here. Calls complete by a
// callback and never block, so actors can use them. The package knows no protocol.
//
// publish.go publishes a client's records to a topic, through gateway/broker/producer. append.go takes their batches, and the node's own,
// to any partition, through gateway/broker/produce on its leader. read.go reads any partition, through gateway/broker/fetch, and
// gateway/broker/reading has the policy of its readers. groups.go runs the members of consumer groups for clients, through
// gateway/broker/groups. shares.go leads to gateway/broker/share, which serves share groups. lookup.go finds the latest record of a key.
// delayed.go and delayed_list.go stage and list delayed records, which gateway/broker/delay delivers. duplicates.go finds the
// records of a publish whose ids belong to other records.
//
// Administration is in topics.go, topic_changes.go, auto_create.go, delete_records.go, group_admin.go and transactions.go, with its limits
// in administer.go. leaders.go, coordinators.go and producer_ids.go have what these and the protocols build on. Their methods take no
// client, nor does Append: the caller has authorized the request, as it has for DeleteRecordsHere.
//
// # Partitions of other nodes
//
// append.go and gateway/broker/fetch/read.go reach a partition's leader on this node, or by a call over the bulk link
// (actors/remote/calls.go). A batch has sequence numbers or message ids, so an append whose outcome is unknown can be repeated. If so
// configured, a read first tries a follower in the node's rack (gateway/broker/fetch/rack.go).
package broker
