// Package validate validates records before they are sent to a partition. Every protocol uses it: it checks records
// against the batch format and against the configs of their topic.
//
// A batch that it admits is complete, has the topic's compression, and is within the topic's limits on size, keys and
// timestamps. A refusal has Kafka's error code, and names invalid records by their index. Checks that depend on the
// partition's state (leader epoch, producer sequence) are left to the partition. The package rules has the rules for a
// single record.
//
// A topic may accept only records whose schemas are registered for it (CheckSchemas). What the schema registry has is known to the node,
// except for a new schema, which is looked up once.
//
// Compressed records are decompressed for the checks through a window, and never more than record.MaxDecompressed
// bytes of a batch. A Request bounds what the batches of one request expand to. Nothing blocks, except AwaitSchemas and
// Memory.Reserve. The package keeps nothing but parsed configs and idle decoders.
//
// A record passes through it between the request in which it arrived and the message to its partition.
package validate
