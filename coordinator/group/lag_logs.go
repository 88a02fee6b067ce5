package group

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// logsReader collects the answers of several nodes to a question about logs.
type logsReader struct {
	question *msg.ReadLogs
	results  msg.Target

	mu      sync.Mutex
	waiting int
}

// nodeLogs is the part of a question that one node answers. places are those of its logs in the whole question.
type nodeLogs struct {
	msg.ReadLogs
	places []int
}

// readLogs asks the leaders of logs for their offsets, and posts a logsRead to results when all have answered.
func (o Options) readLogs(q *msg.ReadLogs, results msg.Target) {
	var nodes []msg.NodeID // in a fixed order, so that a simulation can be repeated
	parts, n := map[msg.NodeID]*nodeLogs{}, 0
	for _, t := range q.Logs {
		for _, p := range t.Partitions {
			led, _ := o.Directory.Leadership(msg.TopicPartition{Topic: t.Topic, Partition: p})
			if led.Leader != msg.NoNode {
				if parts[led.Leader] == nil {
					parts[led.Leader], nodes = &nodeLogs{}, append(nodes, led.Leader)
				}
				parts[led.Leader].add(t.Topic, p, n)
			}
			n++
		}
	}
	q.Starts, q.Ends = make([]int64, n), make([]int64, n)
	for i := range n {
		q.Starts[i], q.Ends[i] = -1, -1
	}
	r := &logsReader{question: q, results: results, waiting: len(nodes) + 1}
	for _, node := range nodes {
		part := parts[node]
		part.Done = func(err error) { r.answered(part, err) }
		if err := o.At(node, msg.LogsName).Post(&part.ReadLogs); err != nil {
			part.Refuse(err)
		}
	}
	r.answered(nil, nil)
}

func (n *nodeLogs) add(topic msg.TopicID, partition int32, place int) {
	n.Logs, n.places = appendLog(n.Logs, topic, partition), append(n.places, place)
}

func appendLog(logs []msg.TopicPartitions, topic msg.TopicID, partition int32) []msg.TopicPartitions {
	if len(logs) == 0 || logs[len(logs)-1].Topic != topic {
		logs = append(logs, msg.TopicPartitions{Topic: topic})
	}
	t := &logs[len(logs)-1]
	t.Partitions = append(t.Partitions, partition)
	return logs
}

// answered adds the answer of a node.
func (r *logsReader) answered(part *nodeLogs, err error) {
	r.mu.Lock()
	if part != nil && err == nil {
		for i, place := range part.places[:min(len(part.places), len(part.Starts), len(part.Ends))] {
			r.question.Starts[place], r.question.Ends[place] = part.Starts[i], part.Ends[i]
		}
	}
	r.waiting--
	complete := r.waiting == 0
	r.mu.Unlock()
	if complete {
		_ = r.results.Post(logsRead{r.question}) // a coordinator that has stopped measures nothing
	}
}

// Losses are the metrics of the share groups that a node coordinates: the unfinished offsets that were deleted, and those that soon are.
type Losses struct{ Lost, Expiring atomic.Int64 }

// readHorizons asks the leaders of logs, and posts a horizonsRead to results for each that answers. The next round repeats the rest.
func (o Options) readHorizons(q *msg.ReadHorizons, results msg.Target) {
	byLeader := map[msg.NodeID][]msg.LogLimits{}
	for _, l := range q.Logs {
		if led, _ := o.Directory.Leadership(l.ID); led.Leader != msg.NoNode {
			byLeader[led.Leader] = append(byLeader[led.Leader], l)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(byLeader)) {
		part := &msg.ReadHorizons{Logs: byLeader[node]}
		part.Done = func(err error) {
			if err == nil {
				_ = results.Post(horizonsRead{part}) // a coordinator that has stopped measures nothing
			}
		}
		if err := o.At(node, msg.LogsName).Post(part); err != nil {
			part.Refuse(err)
		}
	}
}

// readDeletions asks all nodes for their deletions and fetches, and posts a deletionsRead with the highest offsets to results when all have
// answered.
func (o Options) readDeletions(q *msg.ReadDeletions, results msg.Target) {
	var mu sync.Mutex
	var parts []msg.Request
	image, read := o.Image(), deletionsRead{question: q, fetches: make([]msg.Fetches, len(q.Logs))}
	q.Before = make([]int64, len(q.Logs))
	waiting := 0
	answered := func(err error, answers int, add func(i int)) {
		mu.Lock()
		if err == nil && answers == len(q.Logs) {
			for i := range answers {
				add(i)
			}
		} else {
			read.partial = true
		}
		waiting--
		complete := waiting == 0
		mu.Unlock()
		if complete {
			_ = results.Post(read) // a coordinator that has stopped measures nothing
		}
	}
	var targets []msg.Target
	for _, node := range image.Nodes() {
		deletions, fetches, at := &msg.ReadDeletions{Logs: q.Logs}, &msg.ReadFetches{Logs: q.Logs}, o.At(node.ID, msg.DeletionsName)
		deletions.Done = func(err error) {
			answered(err, len(deletions.Before), func(i int) { q.Before[i] = max(q.Before[i], deletions.Before[i]) })
		}
		fetches.Done = func(err error) {
			answered(err, len(fetches.Fetches), func(i int) {
				all, one := &read.fetches[i], fetches.Fetches[i]
				all.Highest, all.MissedTo = max(all.Highest, one.Highest), max(all.MissedTo, one.MissedTo)
			})
		}
		parts, targets = append(parts, deletions), append(targets, at)
		if image.Level() >= metadata.LossWatchLevel {
			parts, targets = append(parts, fetches), append(targets, at)
		}
	}
	waiting = len(parts)
	for i, part := range parts {
		if err := targets[i].Post(part); err != nil {
			part.Refuse(err)
		}
	}
}
