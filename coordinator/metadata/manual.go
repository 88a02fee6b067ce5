package metadata

import (
	"fmt"

	"github.com/troupe/troupe/actors/msg"
)

// PartitionsPlaced sets or clears Manual of Count partitions, from First on. It is written when a client names the nodes of partitions, and
// for ReleasePartitions.
type PartitionsPlaced struct {
	Topic  msg.TopicID `json:"topic"`
	First  int32       `json:"first"`
	Count  int32       `json:"count"`
	Manual bool        `json:"manual"`
}

func (r PartitionsPlaced) apply(d *Draft) error {
	t, ok := d.next.byID.Get(r.Topic)
	if !ok || !t.Has(r.First) || r.Count < 1 || int(r.Count) > len(t.Partitions)-int(r.First) {
		return fmt.Errorf("%d partitions of topic %s are placed, from %d on: they do not exist", r.Count, r.Topic, r.First)
	}
	t = d.writeTopic(t)
	for i := range r.Count {
		t.Partitions[r.First+i].Manual = r.Manual
	}
	return nil
}

// manualSnapshot returns a record for each run of partitions that an operator has placed.
func (t *Topic) manualSnapshot() (records []Record) {
	for end := int32(0); t.Has(end); end++ {
		first := end
		for t.Has(end) && t.Partitions[end].Manual {
			end++
		}
		if end > first {
			records = append(records, PartitionsPlaced{t.ID, first, end - first, true})
		}
	}
	return records
}
