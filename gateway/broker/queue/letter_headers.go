package queue

// These headers of a dead letter are not in Kafka.
const (
	// TopicIDHeader has the id of the record's topic, and HomeIDHeader that of the topic to which the letter was written. In a copy of the
	// latter, the former says nothing about the topics beside it.
	TopicIDHeader = LetterHeaders + "topic.id"
	HomeIDHeader  = LetterHeaders + "dlq.id"
	// CopyHeader marks a letter that has all of its record.
	CopyHeader = LetterHeaders + "copy"
	// OmittedHeader says which parts of its record a letter of the SDK lacks.
	OmittedHeader = LetterHeaders + "omitted"
)

// The values of CopyHeader. KeylessCopy means that the record had no key, whether or not the letter has one.
const KeyedCopy, KeylessCopy = "keyed", "keyless"
