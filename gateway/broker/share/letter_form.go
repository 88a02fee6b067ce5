package share

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/wal/record"
)

// omission says what a dead letter leaves out, so that its topic accepts it. Each includes those before it.
type omission int

const (
	omitNothing omission = iota
	omitValue            // and the record's headers
	omitKey
	omitDetails // all but where the record is, and whose letter it is
	unwritable
)

// shortKey returns the key for a letter without the record's value. A long one is left out, as no memory is reserved for it.
func shortKey(key []byte) []byte {
	if len(key) > 256 {
		return nil
	}
	return key
}

func notCopied(why string) string { return " (the record is not copied: it is " + why + ")" }

// letterForm builds the dead letters of a group's partition for a topic.
type letterForm struct {
	group  string
	from   *partition
	to     *metadata.Topic
	config *msg.TopicConfig
}

func (f letterForm) limit() int { return f.config.MaxMessageBytes - record.HeaderSize }

func (f letterForm) partitionOf(letter *record.Record) int32 {
	if f.config.Placement.Rejects && letter.Key != nil {
		return model.PartitionOf(letter.Key, len(f.to.Partitions))
	}
	return f.from.id.Partition % int32(len(f.to.Partitions))
}

// fit returns a letter that omits at least omit, and more if it would be too large. original is nil if there is nothing to copy.
func (f letterForm) fit(d queue.Dying, original *record.Record, omit omission) record.Record {
	const large = "too large for this topic"
	why := "invalid for this topic"
	if original != nil && original.Offset == tooLarge {
		omit, why = max(omit, omitValue), large
	}
	for ; ; omit, why = omit+1, large {
		explained := d
		if original != nil && omit > omitNothing {
			explained.Reason += notCopied(why)
		}
		if letter := f.build(explained, original, omit); omit >= omitDetails || sizeOf(&letter) <= f.limit() {
			return letter
		}
	}
}

// build returns a letter with the headers of KIP-1191 at its end. Headers that tell the broker what to do with a record are not copied.
func (f letterForm) build(d queue.Dying, original *record.Record, omit omission) (letter record.Record) {
	p := f.from
	own := [][2]string{{queue.TopicIDHeader, p.id.Topic.String()}, {queue.HomeIDHeader, f.to.ID.String()}}
	switch {
	case original != nil && omit == omitNothing:
		letter.Key, letter.Value = original.Key, original.Value
		letter.Headers = slices.DeleteFunc(slices.Clone(original.Headers), func(h record.Header) bool {
			return strings.HasPrefix(h.Key, queue.LetterHeaders) || due.StagingOnly(h.Key) || h.Key == msg.MessageIDHeader
		})
		kind := queue.KeyedCopy
		if original.Key == nil {
			kind = queue.KeylessCopy
		}
		own = append(own, [2]string{queue.CopyHeader, kind})
	case f.config.Compact && f.config.ValueSchema == msg.AnySchema:
		letter.Value = []byte{} // a tombstone would be removed
	}
	if original != nil && omit == omitValue {
		letter.Key = shortKey(original.Key)
	}
	if letter.Key == nil && f.config.Compact {
		letter.Key = fmt.Appendf(nil, "%s:%s:%d:%d", f.group, p.topic, p.id.Partition, d.Offset)
	}
	for _, h := range append(own, d.Headers(f.group, p.topic, p.id.Partition)...) {
		if omit < omitDetails || h[0] != queue.ReasonHeader && h[0] != queue.DeliveriesHeader {
			letter.Headers = append(letter.Headers, record.Header{Key: h[0], Value: []byte(h[1])})
		}
	}
	return letter
}
