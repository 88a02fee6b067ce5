package protocol

import (
	"bytes"
	"strconv"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// A subject consists of tokens separated by dots. The first one is always troupe:
//
//	troupe.<topic>                  publish; the receiving node picks the partition
//	troupe.<topic>.p<N>             publish to partition N
//	troupe.topic.<topic>.p<N>       publish to partition N directly at its leader; there is no responder if it has none
//	troupe.fetch.<topic>.p<N>       read from partition N; the receiving node finds its leader
//	troupe.topic.<topic>.p<N>.fetch read from partition N directly at its leader; there is no responder if it has none
//	troupe.tail.<topic>             subscribe to records as they are committed
//	troupe.ascii.tail.<topic>       the same, with model.HeadersASCII
//	troupe.group.<group>.<verb>     a consumer group
//	troupe.admin.<verb>             administration
//
// A dot in a name would end its token, so it is written "~", which topic names can't contain. A topic whose name is one
// of the reserved words above is written with "=" in front. Group names may contain any character; those with a meaning
// in NATS or in this scheme are written as "=" and two hexadecimal digits.
const (
	// Prefix begins every subject.
	Prefix = "troupe."

	fetch, tail, group, admin, leader = "fetch", "tail", "group", "admin", "topic"

	// PublishAny, FetchAny, GroupAny and AdminAny are the wildcard subjects that nodes subscribe to.
	PublishAny = Prefix + "*"
	FetchAny   = Prefix + fetch + ".*.*"
	GroupAny   = Prefix + group + ".*.*"
	AdminAny   = Prefix + admin + ".*"
)

// positionPrefix begins the reply subject of a message of FormatBare. Nobody subscribes to it.
const positionPrefix = "_TROUPE.at."

// AppendPosition appends the reply subject of a message of FormatBare. Its tokens, in this order:
//
//	_TROUPE.at.<topic>.<partition>.<offset>.<next offset>.<leader epoch>.<timestamp>.<delivery>
//
// Delivery is 0 for messages that are not for a member of a group.
func AppendPosition(to []byte, topic string, partition int32, offset, next int64, epoch int32, timestamp, delivery int64) []byte {
	to = append(append(to, positionPrefix...), TopicToken(topic)...)
	for _, n := range []int64{int64(partition), offset, next, int64(epoch), timestamp, delivery} {
		to = strconv.AppendInt(append(to, '.'), n, 10)
	}
	return to
}

// PositionTopic returns the topic in a reply subject from AppendPosition. ok is false for any other subject.
func PositionTopic(subject []byte) (topic string, ok bool) {
	rest, ok := bytes.CutPrefix(subject, []byte(positionPrefix))
	if !ok {
		return "", false
	}
	token, _, _ := bytes.Cut(rest, []byte("."))
	return Topic(string(token))
}

// reserved reports whether a word can't be a topic's token.
func reserved(name string) bool {
	switch name {
	case fetch, tail, group, admin, leader:
		return true
	}
	return false
}

// TopicToken encodes a topic name for a subject.
func TopicToken(topic string) string {
	if reserved(topic) {
		return "=" + topic
	}
	return strings.ReplaceAll(topic, ".", "~")
}

// Topic decodes a token of TopicToken. ok is false if the token is not a valid encoding of a topic name.
func Topic(token string) (topic string, ok bool) {
	topic = strings.ReplaceAll(token, "~", ".")
	if escaped, is := strings.CutPrefix(topic, "="); is {
		topic = escaped
	}
	return topic, msg.ValidTopicName(topic) && TopicToken(topic) == token
}

// ValidTopic is msg.ValidTopicName for the Go client, which does not depend on the actors.
func ValidTopic(name string) bool { return msg.ValidTopicName(name) }

func plain(b byte) bool {
	return b >= 'a' && b <= 'z' || b >= 'A' && b <= 'Z' || b >= '0' && b <= '9' || b == '_' || b == '-'
}

// GroupToken encodes a group name for a subject.
func GroupToken(name string) string {
	const digits = "0123456789ABCDEF"
	var b strings.Builder
	for i := range len(name) {
		switch c := name[i]; {
		case plain(c):
			b.WriteByte(c)
		case c == '.':
			b.WriteByte('~')
		default:
			b.Write([]byte{'=', digits[c>>4], digits[c&15]})
		}
	}
	return b.String()
}

// Group decodes a token of GroupToken. ok is false if the token is not a valid encoding of a group name.
func Group(token string) (name string, ok bool) {
	var b strings.Builder
	for i := 0; i < len(token); i++ {
		switch c := token[i]; {
		case c == '~':
			b.WriteByte('.')
		case c != '=':
			b.WriteByte(c)
		case i+2 >= len(token):
			return "", false
		default:
			v, err := strconv.ParseUint(token[i+1:i+3], 16, 8)
			if err != nil {
				return "", false
			}
			b.WriteByte(byte(v))
			i += 2
		}
	}
	name = b.String()
	return name, name != "" && GroupToken(name) == token
}

// PublishSubject is the subject to publish to a topic, when the node is to pick the partition.
func PublishSubject(topic string) string { return Prefix + TopicToken(topic) }

// PartitionSubject is the subject to publish to one partition.
func PartitionSubject(topic string, partition int32) string {
	return PublishSubject(topic) + partitionToken(partition)
}

// PartitionsOf is the wildcard for all partitions of a topic. There is no wildcard for the partitions of all topics: it
// would also match the subjects of tails. Every tail would then seem to have a subscriber, and all records would be
// sent to it for nothing.
func PartitionsOf(topic string) string { return PublishSubject(topic) + ".*" }

// PartitionOfAny is the wildcard for partitions with this number in any topic.
func PartitionOfAny(partition int32) string { return Prefix + "*" + partitionToken(partition) }

// LeaderSubject is the subject on which the leader of a partition accepts records.
func LeaderSubject(topic string, partition int32) string {
	return Prefix + leader + "." + TopicToken(topic) + partitionToken(partition)
}

// FetchSubject is the subject to read from a partition through any node.
func FetchSubject(topic string, partition int32) string {
	return Prefix + fetch + "." + TopicToken(topic) + partitionToken(partition)
}

// LeaderFetchSubject is the subject on which the leader of a partition answers fetches.
func LeaderFetchSubject(topic string, partition int32) string {
	return LeaderSubject(topic, partition) + "." + fetch
}

// TailSubject is the subject on which a topic's records are published as they are committed.
func TailSubject(topic string) string { return Prefix + tail + "." + TopicToken(topic) }

// ASCIITailSubject is TailSubject with model.HeadersASCII. No wildcard for the other tails matches it, or their subscribers would get
// each record twice. It has a token more than the subjects of a topic with the name ascii.
func ASCIITailSubject(topic string) string { return Prefix + asciiTail + TopicToken(topic) }

const asciiTail = "ascii." + tail + "."

// GroupSubject is the subject of a request to a consumer group.
func GroupSubject(name, verb string) string {
	return Prefix + group + "." + GroupToken(name) + "." + verb
}

// AdminSubject is the subject of an administration request.
func AdminSubject(verb string) string { return Prefix + admin + "." + verb }

func partitionToken(partition int32) string { return ".p" + strconv.Itoa(int(partition)) }

// Kind is the purpose of a subject.
type Kind int8

const (
	// Nothing is the kind of an unknown subject.
	Nothing Kind = iota
	// Publish publishes to a topic. Partition is -1 if the node is to pick it.
	Publish
	// Lead publishes directly at the partition's leader.
	Lead
	// Fetch reads from a partition.
	Fetch
	// Tail subscribes to a topic's records.
	Tail
	// GroupRequest is a request to a group, AdminRequest one to the cluster.
	GroupRequest
	AdminRequest
	kinds
)

// Address is a parsed subject.
type Address struct {
	Kind      Kind
	Topic     string
	Partition int32
	Group     string
	Verb      string
}

// Parse parses a subject. The Kind of an unknown one is Nothing.
func Parse(subject string) Address {
	rest, ok := strings.CutPrefix(subject, Prefix)
	if !ok {
		return Address{}
	}
	if token, isTail := strings.CutPrefix(rest, asciiTail); isTail && verbToken(token) {
		return topicAddress(Tail, token, "")
	}
	first, rest, more := strings.Cut(rest, ".")
	if !reserved(first) {
		if !more {
			return topicAddress(Publish, first, "")
		}
		return topicAddress(Publish, first, rest)
	}
	second, third, _ := strings.Cut(rest, ".")
	switch first {
	case leader:
		if third != "" {
			return topicAddress(Lead, second, third)
		}
	case fetch:
		if third != "" {
			return topicAddress(Fetch, second, third)
		}
	case tail:
		if third == "" {
			return topicAddress(Tail, second, "")
		}
	case group:
		if name, ok := Group(second); ok && verbToken(third) {
			return Address{Kind: GroupRequest, Group: name, Verb: third, Partition: -1}
		}
	case admin:
		if third == "" && verbToken(second) {
			return Address{Kind: AdminRequest, Verb: second, Partition: -1}
		}
	}
	return Address{}
}

func verbToken(token string) bool { return token != "" && !strings.Contains(token, ".") }

// topicAddress returns the address of a topic or, if partition is not empty, of one of its partitions.
func topicAddress(kind Kind, token, partition string) Address {
	topic, ok := Topic(token)
	if !ok {
		return Address{}
	}
	if partition == "" {
		return Address{Kind: kind, Topic: topic, Partition: -1}
	}
	n, err := strconv.ParseUint(strings.TrimPrefix(partition, "p"), 10, 31)
	if err != nil || partitionToken(int32(n)) != "."+partition {
		return Address{}
	}
	return Address{Kind: kind, Topic: topic, Partition: int32(n)}
}
