package spelling

import (
	"slices"
	"strings"
)

// Option is something that a publisher can ask for, in this project's words or in JetStream's.
type Option int8

// The options. None is the result for a name that asks for nothing known.
const (
	None Option = iota
	Key
	Partition
	Timestamp
	Tombstone
	Headers
	MessageID
	Delay
	Condition
	Idempotence
	Transaction
	Batch
	Acks
	Expiry
	Rollup
	Counter
)

// words has the folded names of each option, without a prefix.
var words = [...][]string{
	Key:         {"key", "keybase64", "partitionkey"},
	Partition:   {"partition"},
	Timestamp:   {"timestamp", "timestampms"},
	Tombstone:   {"null", "tombstone"},
	Headers:     {"header", "headers", "headerbase64"},
	MessageID:   {"msgid", "messageid", "idempotencykey"},
	Delay:       {"delay", "delayms", "deliverat", "schedule"},
	Condition:   {"ifendoffset", "ifkeyoffset", "ifkeyabsent"},
	Idempotence: {"producerid", "producerepoch", "sequence"},
	Transaction: {"transactionalid"},
	Batch:       {"batch"},
	Acks:        {"acks"},
	Expiry:      {"ttl"},
}

// OfWord returns the option that has this name, apart from case and separators.
func OfWord(name string) Option {
	name = Fold(name)
	return find(func(word string) bool { return word == name })
}

func find(matches func(word string) bool) Option {
	for option, all := range words {
		if slices.ContainsFunc(all, matches) {
			return Option(option)
		}
	}
	return None
}

// OfHeader returns the option that a header asks for, if its name begins with Troupe- or Nats- in any case. A typing error is assumed
// only after the reserved prefixes Troupe- and Nats-, since applications may use other spellings for headers of their own.
// Those may describe a record, as troupe_partition does, but troupe_delay_ms can only be a request.
func OfHeader(name string) Option {
	if rest, reserved := strings.CutPrefix(name, "Troupe-"); reserved {
		rest = Fold(rest)
		return find(func(word string) bool { return Resembles(rest, word) })
	}
	if rest, reserved := strings.CutPrefix(name, "Nats-"); reserved {
		return ofJetStream(Fold(rest))
	}
	if rest, found := cutPrefixFold(name, "troupe"); found && (strings.HasPrefix(rest, "-") || OfWord(rest) == Delay) {
		return OfWord(rest)
	}
	if rest, found := cutPrefixFold(name, "nats-"); found && OfWord(rest) == MessageID {
		return MessageID
	}
	return None
}

// ofJetStream returns None for the headers that JetStream adds to the messages that it delivers, such as Nats-Sequence and
// Nats-Scheduler: bridges pass them on.
func ofJetStream(folded string) Option {
	switch {
	case strings.HasPrefix(folded, "expected"):
		return Condition
	case strings.HasPrefix(folded, "schedule") && folded != "scheduler" && folded != "schedulenext":
		return Delay
	case strings.HasPrefix(folded, "batch"):
		return Transaction
	case folded == "ttl":
		return Expiry
	case folded == "rollup":
		return Rollup
	case folded == "incr":
		return Counter
	case Resembles(folded, "msgid"), Resembles(folded, "messageid"):
		return MessageID
	}
	return None
}

func cutPrefixFold(name, prefix string) (rest string, found bool) {
	if len(name) < len(prefix) || !strings.EqualFold(name[:len(prefix)], prefix) {
		return name, false
	}
	return name[len(prefix):], true
}

// Withholds reports whether an option decides if or when consumers get a record. Ignoring it would deliver what they must not see,
// whereas ignoring any other option does less harm than losing the record.
func (o Option) Withholds() bool { return o == Condition || o == Delay || o == Transaction }

// Alternative returns what to do instead of an option that no protocol has, and "" for the others.
func (o Option) Alternative() string {
	switch o {
	case Expiry:
		return "records expire by the topic's retention.ms"
	case Rollup:
		return "to keep only the latest record of each key, set the topic's cleanup.policy to compact"
	case Counter:
		return "to count, look up the key and write it with the header Troupe-If-Key-Offset"
	}
	return ""
}
