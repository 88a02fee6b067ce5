package sim

import (
	"fmt"
	"slices"

	"github.com/troupe/troupe/gateway/client"
)

// resultTopics returns the topics in which a record counts as processed.
func (a *App) resultTopics() []string {
	topics := slices.Compact(slices.Sorted(slices.Values(a.DeadLetters)))
	if a.Output != "" {
		topics = append(topics, a.Output)
	}
	return topics
}

func (x *trial) readResults(topic string) {
	defer x.reportPanic("App.OutputID")
	kind := "a result"
	if topic != x.app.Output {
		kind = "a dead letter"
	}
	for m, err := range x.client.Consumer(topic, client.From(client.Earliest()), client.ReadCommitted()).Messages(x.ctx) {
		if err != nil {
			x.abort("reading %s: %v", topic, err)
		}
		ids := x.findResultIDs(m)
		where := fmt.Sprintf("offset %d of partition %d of %s", m.Offset, m.Partition, m.Topic)
		if err := x.records.checkIDs(ids); err != nil {
			x.abort("applying App.OutputID to %s: %v", where, err)
		}
		x.noteRecords("", ids, "processed: "+kind+" is at "+where)
		for _, id := range ids {
			x.records.count(id, processing{outputPartition: m.Partition, deadLetter: topic != x.app.Output}, nil)
		}
	}
}

func (x *trial) findResultIDs(result client.Message) []string {
	if x.app.OutputIDs != nil {
		return x.app.OutputIDs(result)
	}
	if id := x.app.OutputID(result); id != "" {
		return []string{id}
	}
	return nil
}

// findDeadLetters returns the records that have a dead letter.
func findDeadLetters(history []processing) map[*inputRecord]bool {
	dead := map[*inputRecord]bool{}
	for _, p := range history {
		if p.deadLetter {
			dead[p.record] = true
		}
	}
	return dead
}

// withoutDeadLetters removes all processing of the records that have one. These have left the order of their key, and an application
// may report them too.
func withoutDeadLetters(history []processing) []processing {
	dead := findDeadLetters(history)
	return slices.DeleteFunc(slices.Clone(history), func(p processing) bool { return dead[p.record] })
}
