package model

// HiddenTag is a tagged field with which a client that may describe the cluster asks for what ACLs omit from a list. It has no value in a
// request, and is ignored for other clients.
//
// Metadata for all topics then ends with the hidden ones, which have no ids, and names that begin with HiddenTopicPrefix. The response
// to ListTransactions has the tag with one byte, which is 1 if a matching transaction is omitted.
//
// A group in OffsetFetch and DescribeShareGroupOffsets takes the tag from any client that may describe that group. The group's response has
// one byte, which is 1 if offsets are omitted. Kafka's ConsumerGroupDescribe reveals as much.
const HiddenTag = 0x747268

// HiddenTopicPrefix begins no valid name of a topic.
const HiddenTopicPrefix = "(hidden topic "
