package streams

import (
	"strconv"
	"strings"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// With watermarks, a task processes a partition of a repartition topic out of order, so one offset does not say what is done. The last
// field of its metadata lists, from noSender on, how far beyond that offset the records of each sender are processed: the leads.
//
// The leads of some hundred senders don't fit into metadata. The task then writes them to the partition itself, in the same transaction,
// as the value of a mark that says nothing, and the field has that record's offset. The record is after the committed offset, so it
// is not deleted while it is needed. Numbers have base 36.
const (
	donePrefix   = " +"
	storedPrefix = "@"
	// maxMetadata leaves some room below the default of offset.metadata.max.bytes.
	maxMetadata = 4000
)

func withoutDone(metadata string) string {
	rest, _, _ := strings.Cut(metadata, donePrefix)
	return rest
}

// leads returns "" if no record after the input's position is processed.
func (in *input) leads() string {
	var leads []string
	position := in.position()
	for sender, done := range in.done {
		if done > position {
			leads = append(leads, make([]string, max(sender-noSender+1-len(leads), 0))...)
			leads[sender-noSender] = strconv.FormatInt(done-position, 36)
		}
	}
	return strings.Join(leads, ",")
}

// furthest returns the offset after the input's last processed record.
func (in *input) furthest() int64 {
	furthest := in.position()
	for _, done := range in.done {
		furthest = max(furthest, done)
	}
	return furthest
}

// resumeDone takes over the leads of a committed offset, or notes where they are stored.
func (in *input) resumeDone(o clientinternal.Offset) {
	_, field, _ := strings.Cut(o.Metadata, donePrefix)
	in.done, in.leadsAt = map[int]int64{}, -1
	if at, isStored := strings.CutPrefix(field, storedPrefix); !isStored {
		in.parseLeads(field)
	} else if offset, err := strconv.ParseInt(at, 36, 64); err == nil {
		in.leadsAt = offset
	}
}

func (in *input) parseLeads(leads string) {
	for n, text := range strings.Split(leads, ",") {
		if lead, err := strconv.ParseInt(text, 36, 64); err == nil {
			in.done[n+noSender] = in.committed + lead
		}
	}
}

// restoreLeads reads the stored leads of a task's inputs, to which the reader is assigned, and reports whether it has them all. If the
// record is deleted, so is the committed offset, and the task reports that.
func (s *session) restoreLeads(t *ownedTask) (complete bool, _ error) {
	complete = true
	for _, in := range t.inputs {
		if in.leadsAt < 0 {
			continue
		}
		got, err := s.reader.TakeInto(in.TopicPartition, nil, 1)
		switch {
		case err != nil:
			return false, sendError{err}
		case got.Reset:
		case len(got.Messages) == 0:
			complete = false
			continue
		default:
			in.parseLeads(string(got.Messages[0].Value))
		}
		in.leadsAt = -1
	}
	return complete, nil
}

// offsetsOf returns what tasks commit. It waits for the leads that it has to store.
func (s *session) offsetsOf(tasks []*ownedTask) (map[client.TopicPartition]clientinternal.Offset, error) {
	offsets, stored := map[client.TopicPartition]clientinternal.Offset{}, map[client.TopicPartition]*client.Future{}
	for _, t := range tasks {
		for _, in := range t.inputs {
			o := clientinternal.Offset{Offset: in.position(), Metadata: t.metadata(in)}
			switch leads := in.leads(); {
			case leads == "":
			case len(o.Metadata)+len(leads) <= maxMetadata:
				o.Metadata += donePrefix + leads
			default:
				stored[in.TopicPartition] = t.publish(client.Message{Topic: in.Topic, Partition: in.Partition, Time: s.now,
					Value: []byte(leads), Headers: []client.Header{stamp{watermark: -1, isMark: true}.header()}}, true)
			}
			offsets[in.TopicPartition] = o
		}
		if t.err != nil {
			return nil, t.err
		}
	}
	for tp, future := range stored {
		ack, err := future.Wait(s.output.lasting)
		if err != nil {
			return nil, sendError{err}
		}
		o := offsets[tp]
		o.Metadata += donePrefix + storedPrefix + strconv.FormatInt(ack.Offset, 36)
		offsets[tp] = o
	}
	return offsets, nil
}
