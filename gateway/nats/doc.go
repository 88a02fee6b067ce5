// Package nats documents Troupe's API for NATS clients. Any NATS client, in any language, can publish and consume
// without a Troupe library. It sees the same topics, offsets and groups as Kafka clients do. Go programs can use the Go
// client (gateway/client), which does all of this for them.
//
// The code is in the sub-packages: protocol defines every subject, header and body in Go; publish, consume and operate
// implement them; member is the state machine of a consumer group member; led holds the subscriptions of partition leaders;
// access lets clients log in, and checks their rights; wire speaks the NATS protocol to the NATS server that runs in each
// node; payload bounds what JSON requests expand to.
//
// A client that is connected to any node reaches every partition and every group, also on nodes without a listener for NATS
// clients. That needs the routes between the nodes: if the client's node or a partition's leader runs with --nats-routes off, publishing
// and fetching fail with LEADER_NOT_AVAILABLE, and a tail lacks that partition. Errors have Kafka's codes and names. One client must
// never block another.
//
// # Connect
//
// The reply subject of a request must begin with _INBOX., which is the default of all NATS clients. A client that
// speaks the NATS protocol by hand begins with CONNECT:
//
//	CONNECT {"headers":true,"verbose":false}
//	SUB _INBOX.me 1
//	PUB troupe.orders _INBOX.me 10
//	two apples
//
// Without "headers", the client receives neither record keys nor any of the other headers below.
//
// # Log in
//
// The setting --nats-auth of a node says whether clients have to log in. By default they do if a listener for Kafka clients
// requires a login or a certificate. The users are the same:
//
//	user and password   of a user that 'troupe user' or Kafka's tools have made, or that is in sasl.jaas.config
//	user and password   the id and the secret of a delegation token
//	token               a JSON Web Token, as for OAUTHBEARER
//	client certificate  if the node has TLS (--tls); ssl.principal.mapping.rules make a user of its subject
//
// A client that sends several is who the token says, or else the password, or else the certificate:
//
//	$ nats pub troupe.orders 'two apples' --server nats://a:4222 --user ann --password "$PASSWORD" --tlsca tls/ca.pem
//
// A refused client gets "Authorization Violation", and the node's log says why. A client is disconnected when its token
// expires or is withdrawn, and when its user gets another password or is deleted. Clients of different users hear nothing of
// each other, whatever they subscribe to. The last section lists the rights that each request needs.
//
// With --nats-auth optional, clients without credentials are the user ANONYMOUS, and others have to send valid ones. With off,
// credentials are ignored, and nobody can connect once rights are enforced (authorizer.mode=on).
//
// # Subjects
//
//	troupe.<topic>              publish; the node picks the partition by the record's key
//	troupe.<topic>.p<N>         publish to partition N
//	troupe.topic.<topic>.p<N>   publish to partition N directly at its leader, which is the only subscriber
//	troupe.fetch.<topic>.p<N>   read partition N from an offset; troupe.topic.<topic>.p<N>.fetch does so at its leader
//	troupe.tail.<topic>         subscribe to records as they are committed
//	troupe.group.<group>.<verb> act as a member of a consumer group
//	troupe.admin.<verb>         administration
//
// A dot in a topic's name is written "~" (orders.eu is troupe.orders~eu). A topic whose name is one of the reserved
// words above (topic, fetch, tail, group, admin) gets a "=" in front. In a group's name, a dot is also "~", and every
// character other than a letter, digit, "_" or "-" is written as "=" and two hexadecimal digits for each of its bytes.
//
// # Publish
//
// A request is answered when the record is stored:
//
//	$ nats req troupe.orders 'two apples' -H Troupe-Key:ann
//	{"partition":2,"offset":41,"timestamp":1700000000000}
//
// The payload is the record's value, and the headers are the record's headers, except for those that begin with Troupe-
// or Nats-. These control how the record is published:
//
//	Troupe-Key, Troupe-Key-Base64    the key; without one, the message id picks the partition, or else it is sticky
//	                                 as in Kafka's producer
//	Troupe-Null: 1                   the value is null: a tombstone
//	Troupe-Header-Base64             a header that NATS can't carry: name and value in base64, a space between them;
//	                                 "=" stands for an empty name or value
//	Troupe-Timestamp                 milliseconds since 1970, negative before; -1 is Kafka's "no timestamp"; the default
//	                                 is the time of arrival
//	Troupe-Acks: all, 1, 0           when to answer; the default is all with a reply subject, and 0 without
//	Troupe-Timeout-Ms                how long to wait for the acks; the default is 30000
//	Nats-Msg-Id                      no second message with this id is stored; it is kept as a header of the record
//	Troupe-Producer-Id, -Epoch, Troupe-Sequence    Kafka's idempotence, for a single record
//	Troupe-Batch: 2                  the payload is record batches of Kafka's format 2, validated as by Produce
//	Troupe-Transactional-Id          the record, or the batches, are part of a transaction: see below
//
// A record with a key goes to the partition that Kafka's Java producer would pick. Publishing to troupe.<topic> creates
// a missing topic under the same rule as the Kafka API (auto.create.topics.enable).
//
// The answer is {"partition":0,"offset":12,"timestamp":1700000000000}, with "duplicate":true if the record had been
// stored before.
//
// Guarantees:
//
//   - A request that is answered without an error is stored as Kafka's acks says: with all, on the disks of a majority.
//   - Records that one connection publishes to one partition are stored in the order of publishing, as long as all use
//     the same subject. After an error or a missing answer, later records may be stored although an earlier one is not.
//     A client that needs order then resends everything from the failed record on, with sequence numbers, as the Go
//     client does.
//   - A leader change costs a retry. It loses no acknowledged record, and stores no record twice that has a message id
//     or a sequence number.
//   - A plain publish, without a reply subject, is acks=0: it is stored in order unless something fails. Publishers
//     that are faster than the disks, or than the creation of their topic, are slowed down. Records that can't be
//     stored because the partition has no leader, or has made no progress for a second, are counted
//     (troupe_native_lost_total) and logged. Slowing down works less well for WebSocket publishers: if many of them
//     flood a node together, the API may lose its connection to the node's NATS server, and the messages that were
//     queued on it (troupe_native_connections_broken_total).
//   - A message id is looked up among the last message.id.window.count records of the partition that arrived within
//     message.id.window.ms; both are topic configs. For a message without a key, the id also picks the partition,
//     unless the subject names one. After a leader change, only the count limits the window until that time has passed
//     again. Compaction waits for the window. Retention and DeleteRecords don't: after a leader change or a restart, the id
//     of a deleted record is unknown.
//   - Only single messages without a producer id are checked. Ids in other records count if these were in the log when its
//     leader got the first such message. One in an aborted transaction never counts. While the transaction is open, the answer
//     is CONCURRENT_TRANSACTIONS, which is retriable.
//   - When too many messages are in flight, the answer is THROTTLING_QUOTA_EXCEEDED, and nothing was stored.
//
// # Errors
//
// An answer with the header Troupe-Error has this payload:
//
//	{"error":{"code":3,"name":"UNKNOWN_TOPIC_OR_PARTITION","message":"…","retriable":true}}
//
// A request sent directly to a leader (troupe.topic.…) gets "no responders" from NATS if the partition does not exist
// or has no leader at the moment. Retry soon.
//
// # Limits
//
// docs/limits.md has the limits, and each principal's share of them. Beyond most, the response is THROTTLING_QUOTA_EXCEEDED, which
// names the limit; try again. Records of a batch that expands to more than 24 MiB wait for the node's memory budget, so a fetch or pull
// can take longer than wait_ms. When the server holds too much for its clients, the principal with the most loses its largest
// connections.
//
// # Quotas
//
// A client that has used up a quota (producer_byte_rate, consumer_byte_rate) is slowed down, and stays connected:
//
//   - A publisher gets its answers later, since the node hardly reads its connection. Everything that it sends counts.
//   - A pull or push gets no records for a while. The member stays in its group, and can commit.
//   - Reading a partition is answered with THROTTLING_QUOTA_EXCEEDED, which tells when to try again.
//   - A tail has gaps, if its client has logged in. Tails of other clients are not limited.
//
// For a client that has authenticated, creating, expanding or deleting a topic beyond controller_mutation_rate fails with
// THROTTLING_QUOTA_EXCEEDED.
//
// An address that opens more connections than connection_creation_rate allows gets them closed at once. Clients that connect
// by WebSocket without a login are limited in what they read only.
//
// # Read a partition
//
//	$ nats req troupe.fetch.orders.p2 '{"offset":40,"max_records":2,"wait_ms":5000}' --replies 0
//
// Each record is one message, with Troupe-Topic, Troupe-Partition, Troupe-Offset, Troupe-Timestamp, Troupe-Key, and the
// record's own headers. The last message has Troupe-Status: end, and JSON whose "next" is the offset to continue at.
// Instead of "offset", a request may have "from" (earliest or latest) or "time" (milliseconds since 1970). A value that
// exceeds the maximum size of a NATS message is split over several, of which all but the last have Troupe-Continues. A
// key that is not plain text is in Troupe-Key-Base64; headers that are not are in Troupe-Header-Base64.
//
// Offsets belong to one topic. Send the status's "topic_id" with the next fetch: if the topic was deleted and created again, that
// fails with UNKNOWN_TOPIC_ID instead of skipping records. A fetch that waits while its topic is deleted gets UNKNOWN_TOPIC_OR_PARTITION.
//
// Seven headers cost clients more than a short value. With "format":"bare", the reply subject says the same, and a record without a
// key and headers has no headers at all:
//
//	_TROUPE.at.<topic>.<partition>.<offset>.<next offset>.<leader epoch>.<timestamp>.<delivery>
//
// The delivery is that of a group (see below), or else 0. Nobody answers on these subjects.
//
// # Join a consumer group
//
// The client chooses the member's id, and keeps it for as long as it is the same member. The first pull joins the
// group:
//
//	troupe.group.billing.pull   {"member":"a1","topics":["orders"],"reset":"earliest","batch":100,"wait_ms":5000}
//	troupe.group.billing.commit {"member":"a1","offsets":[{"topic":"orders","partition":2,"offset":42}]}
//	troupe.group.billing.leave  {"member":"a1"}
//
// Records come as for a fetch, followed by a status that lists the partitions the member has and those it must give up.
// Commit what you have processed (Troupe-Next is the offset to commit), then pull again. A pull continues at the
// group's committed offsets, so messages that were lost on the way are sent again. To avoid a commit per pull, set
// "after" to the highest Troupe-Delivery up to which no message is missing: the pull continues after it, and with
// "auto_commit":true also commits it. A client that processes records for a long time stays in the group by sending
// troupe.group.billing.credit {"member":"a1"}; one that sends no request for session_ms (45 s) is removed from the
// group.
//
// Instead of "topics", "pattern" subscribes to the topics whose whole names match a regular expression, and that the client may
// describe. One of them that it may not read is reported in each status, while the others are delivered.
//
// With push, records are sent to a subject that begins with deliver. or _INBOX., as many as credit allows:
//
//	troupe.group.billing.push   {"member":"a1","topics":["orders"],"deliver":"deliver.a1","credit":500}
//	troupe.group.billing.credit {"member":"a1","after":1700000000123007}
//
// Credit is counted from "after", so a lost credit message does no harm. If a delivery is missing, push again with
// "after". Status messages come in between. If neither records nor statuses come for several seconds, push again.
//
// troupe.group.billing.seek {"member":"a1","positions":[{"topic":"orders","partition":2,"from":"earliest"}]} moves a
// member to other offsets, or, without "member", a group that has no members. troupe.group.billing.describe returns the
// members of the group and its committed offsets.
//
// # Transactions
//
// Records and committed offsets of one transaction become visible together, or not at all, to consumers that read with
// "isolation":"read_committed": in a fetch, a pull or a push. Others see the records at once.
//
//	troupe.admin.init-transactions  {"transactional_id":"bank"}
//	troupe.admin.end-transaction    {"transactional_id":"bank","producer_id":4000,"producer_epoch":0,"commit":true}
//
// Both answer {"producer_id":4000,"producer_epoch":1}: what the next transaction has to use. The first request fences
// every earlier publisher with the same transactional id, and aborts its transaction. A transaction begins with its first
// record, which is published with Troupe-Transactional-Id, Troupe-Producer-Id, Troupe-Producer-Epoch and
// Troupe-Sequence. In each transaction, the sequence begins at 0 in each partition. Batches of Troupe-Batch have these
// numbers in them, and must be transactional.
//
// To commit a group's offsets in it, add the transaction to the commit. A member also sends the epoch from its last status:
//
//	troupe.group.billing.commit {"member":"a1","member_epoch":3,"offsets":[{"topic":"orders","partition":2,"offset":42}],
//	    "transaction":{"transactional_id":"bank","producer_id":4000,"producer_epoch":1}}
//
// The member goes on reading with "after", as its session takes no part in the transaction. After an abort, it seeks back
// to where the transaction began.
//
// An end without "commit" aborts. If its answer is lost, send it again. PRODUCER_FENCED and INVALID_PRODUCER_EPOCH mean
// that another publisher has taken over, or that the transaction was aborted because it took longer than timeout_ms (60 s).
// After any other error of a record, abort: a transaction can't be committed without it.
//
// # Tail a topic
//
//	$ nats sub troupe.tail.orders
//
// A tail delivers records as they are committed while it has subscribers, beginning up to a quarter of a second before
// the subscription. It keeps no position: NATS disconnects a subscriber that is too slow, and records may be missing
// when a leader changes.
//
// # Administration
//
//	troupe.admin.create-topics      {"topics":[{"name":"orders","partitions":3,"replication_factor":3,"configs":{"retention.ms":"9000"}}]}
//	troupe.admin.create-partitions  {"topics":[{"name":"orders","partitions":6}]}
//	troupe.admin.alter-configs      {"topics":[{"name":"orders","set":{"cleanup.policy":"compact"},"delete":["retention.ms"]}]}
//	troupe.admin.describe-topics    {"names":["orders"]}
//	troupe.admin.delete-topics      {"names":["orders"]}
//	troupe.admin.delete-groups      {"names":["billing"]}
//
// list-topics, list-groups, describe-cluster and init-producer-id take no payload. A new topic needs only its name. For create-partitions,
// "partitions" is the new total. The first three take "validate_only":true. With "create":true, describe-topics creates missing topics if
// auto.create.topics.enable allows it. "timeout_ms" limits the wait for a change of topics; the default is 30000.
//
// The response has an entry for each name, in "topics" or "groups". Check each for "error": Troupe-Error is set only if the whole
// request has failed.
//
// An unknown member in place of "topics", "names", or both "set" and "delete" is INVALID_REQUEST, as it is in place of the offsets of
// a commit or the positions of a seek. So is a misspelled "validate_only" or "commit" that is true. Other unknown members are ignored.
//
// # Rights
//
// If the cluster enforces ACLs (authorizer.mode), a client needs these rights. They are those of the same requests in Kafka's
// protocol. A refusal does not depend on whether the resource exists. A subscription with wildcards receives only what is meant
// for the client's own user. When a permission is withdrawn, tails, waiting fetches and pulls get the error at once. A member is
// removed from its group when it may no longer read the group, or when its credentials are withdrawn.
//
//	troupe.<topic>                     Write on topic (to create it, Create, too; in a transaction also Write on transactional id)
//	troupe.<topic>.p<N>                Write on topic (in a transaction also Write on transactional id)
//	troupe.topic.<topic>.p<N>          Write on topic (in a transaction also Write on transactional id)
//	troupe.fetch.<topic>.p<N>          Read on topic
//	troupe.topic.<topic>.p<N>.fetch    Read on topic
//	troupe.tail.<topic>                Read on topic
//	troupe.group.<group>.pull          Read on group, Read on topic
//	troupe.group.<group>.push          Read on group, Read on topic
//	troupe.group.<group>.credit        Read on group
//	troupe.group.<group>.commit        Read on group, Read on topic (in a transaction also Write on transactional id)
//	troupe.group.<group>.seek          Read on group, Read on topic
//	troupe.group.<group>.leave         Read on group
//	troupe.group.<group>.describe      Describe on group (to see members and offsets, on their topics, too)
//	troupe.admin.list-topics           nothing; lists the topics with Describe
//	troupe.admin.describe-topics       Describe on topic (to see configs, DescribeConfigs, too; to create it, Create)
//	troupe.admin.create-topics         Create on topic (or cluster)
//	troupe.admin.delete-topics         Delete on topic (or All on cluster)
//	troupe.admin.create-partitions     Alter on topic
//	troupe.admin.alter-configs         AlterConfigs on topic
//	troupe.admin.describe-cluster      nothing
//	troupe.admin.init-producer-id      IdempotentWrite on cluster (or Write on any topic)
//	troupe.admin.init-transactions     Write on transactional id
//	troupe.admin.end-transaction       Write on transactional id
//	troupe.admin.list-groups           nothing; lists the groups with Describe, or all with Describe on cluster
//	troupe.admin.delete-groups         Delete on group
package nats
