//go:build e2e

package streams

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
)

// stateLog is the changelog that each shape has.
const stateLog = "rides-state-changelog"

// steps are what happens in a life cycle. One that makes Run fail follows the remedy before it returns. The others overlap.
var steps = []func(*life){
	(*life).scale, (*life).scale, (*life).catchUp,
	(*life).addPartitions, (*life).addPartitions, (*life).changePartitioner,
	(*life).rollOut, (*life).rollOut, (*life).rollOut,
	(*life).changeCars, (*life).compact, (*life).expireProcessed, (*life).expireUnprocessed, (*life).truncateChangelog,
	(*life).rewind, (*life).replay,
}

func (l *life) scale() {
	p := l.pods[l.Rand().IntN(len(l.pods))]
	switch {
	case len(l.pods) == 1 || len(l.pods) < 4 && l.Rand().IntN(3) == 0:
		l.tell("%s joins", l.startPod(l.version).name)
	case l.Rand().IntN(2) == 0:
		l.tell("%s stops", p.name)
		l.stopPod(p)
	default:
		l.tell("%s is killed", p.name)
		p.repairIf(true)
		p.Kill()
		l.stopPod(p)
	}
	l.publishBacklog()
}

func (l *life) catchUp() {
	l.tell("a backlog builds up while the application is stopped")
	l.stopAll()
	l.publishBacklog()
	l.deploy(l.version)
}

// addPartitions grows some inputs, and the producer uses the new partitions at once.
func (l *life) addPartitions() {
	inputs := l.version.inputs()
	if n := l.Rand().IntN(len(inputs) + 1); n < len(inputs) {
		inputs = inputs[n : n+1]
	}
	movesState := slices.ContainsFunc(inputs, l.version.follows)
	if movesState {
		l.settle()
	}
	isStopped, more := l.Rand().IntN(4) == 0, 1+l.Rand().Int32N(2)
	if isStopped {
		l.stopAll()
	}
	for _, input := range inputs {
		l.producer.partitions[input] += more
		l.tell("%s grows to %d partitions", input, l.producer.partitions[input])
		l.Await(patience, func() error {
			err := l.Client().Admin().AddPartitions(l.t.Context(), input, l.producer.partitions[input])
			if errors.Is(err, client.ErrInvalidPartition) { // an earlier attempt has succeeded
				return nil
			}
			return err
		})
	}
	l.connectProducer()
	l.publishBacklog()
	if isStopped {
		l.deploy(l.version)
	}
	if movesState {
		l.expect("Repartition", true, func() {
			if slices.ContainsFunc(l.readInputs(), l.hasMoved) {
				l.wantRejectedReset(l.version, "Repartition")
			}
			l.repartition()
		})
		l.settle()
	}
}

// hasMoved reports whether a replay would give a record to another task than the later ones of its key.
func (l *life) hasMoved(m client.Message) bool {
	return l.version.follows(m.Topic) && client.ByKey(&m, int(l.producer.partitions[m.Topic])) != m.Partition
}

// changePartitioner puts trips into other partitions than the cars of their drivers. Only a join can notice that.
func (l *life) changePartitioner() {
	breaksState := l.version.follows("trips")
	if l.producer.isForeign || breaksState && l.version.partner == "" {
		return
	}
	if breaksState {
		l.settle()
	}
	l.tell("trips get another partitioner")
	l.producer.isForeign = true
	l.publishBacklog()
	if breaksState {
		l.expect("Repartition", true, l.repartition)
		l.settle()
	}
}

// revise returns the deployed version with an addition under a new name.
func (l *life) revise(a addition) version {
	l.revisions++
	v := l.version
	v.addition, v.revision = a, l.revisions
	return v
}

// rollOut deploys an addition, and may roll it back, also halfway.
func (l *life) rollOut() {
	l.settle()
	former, next := l.version, l.revise(noAddition)
	switch {
	case former.addition == noAddition:
		next.addition = []addition{addedInput, addedCount, addedRekey}[l.Rand().IntN(3)]
	case former.addition == addedCount && l.Rand().IntN(2) == 0:
		next.addition, next.revision = addedReduce, former.revision
	}
	if l.Rand().IntN(5) == 0 {
		l.tell("a rollout of %v is given up after its first instance", next)
		l.expectFailuresOf(former, next, former)
		l.stopPod(l.surge(next, slices.Clone(l.pods)))
		l.settle()
		return
	}
	l.roll(next)
	if former.addition == noAddition && l.Rand().IntN(2) == 0 {
		l.work(l.Between(0, 4*time.Second))
		l.settle()
		l.roll(former)
	}
}

// roll replaces the instances as Kubernetes does: each old one stops after a new one has started.
func (l *life) roll(next version) {
	l.tell("%v is rolled out", next)
	former := l.version
	l.expectFailuresOf(former, next, next)
	if next.addition == addedReduce {
		l.expectRename(true)
	}
	for old := slices.Clone(l.pods); len(old) > 0; old = old[1:] {
		l.surge(next, old)
		l.stopPod(old[0])
	}
	l.version = next
	l.settle()
}

// expectFailuresOf permits what may fail while two versions run, of which one is to stay. With faults, the old instances may all be
// absent for a while, so the versions may take turns.
func (l *life) expectFailuresOf(former, next, stays version) {
	l.expected = nil
	for _, v := range []version{former, next} {
		switch {
		case v.addition == addedRekey && v.addition == stays.addition:
			l.expect("is drained", false, func() { l.deploy(stays) })
		case v.addition == addedRekey:
			l.expectDraining(v, stays)
		case v.addition == addedReduce, v.addition == addedCount && l.instancesFail:
			l.expectRename(false)
		}
	}
}

// surge starts an instance beside old ones, which keep it from processing as long as they stay in the group.
func (l *life) surge(next version, old []*pod) *pod {
	rejoined, p := count(streams.EventRejoined, old...), l.startPod(next)
	l.work(l.Between(time.Second, 6*time.Second))
	stayed := !l.instancesFail && len(l.failures) == 0 && count(streams.EventRejoined, old...) == rejoined
	if got := count(streams.EventProcessed, p); stayed && got > 0 {
		l.t.Fatalf("got %d records that %s has processed beside instances of another topology, want none", got, p.name)
	}
	return p
}

// changeCars keeps trips and cars apart in time, since a join does not wait for the future of its table.
func (l *life) changeCars() {
	if l.version.partner != "cars" {
		return
	}
	l.settle()
	l.tell("drivers get new cars")
	before := len(l.history)
	l.publishCars()
	cars := slices.Clone(l.history[before:])
	l.Await(patience, func() error {
		l.followFailures()
		committed := l.committed()
		for _, m := range cars {
			if got := committed[placeOf(m)]; got <= m.Offset {
				return fmt.Errorf("got offset %d of %v, want it after %d", got, placeOf(m), m.Offset)
			}
		}
		return nil
	})
}

// compact has the changelog and the table compacted from now on, and new instances restore what remains.
func (l *life) compact() {
	if !l.compacts {
		return
	}
	l.changeCars()
	l.settle()
	l.stopAll()
	l.tell("compaction runs")
	eager := map[string]string{"max.compaction.lag.ms": "1000", "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": "1000"}
	if l.version.partner == "cars" {
		l.setConfigs("cars", eager)
		l.isCompacted = true
	}
	l.setConfigs(stateLog, eager)
	l.awaitCompaction(stateLog)
	l.deploy(l.version)
}

func (l *life) awaitCompaction(topic string) {
	l.Await(patience, func() error {
		time.Sleep(time.Second)
		records, keys := l.read(topic), map[string]bool{}
		for _, m := range records {
			keys[fmt.Sprint(m.Partition, m.Key)] = true
		}
		if len(records) > len(keys) {
			return fmt.Errorf("got %d records in %s, want one for each of its %d keys", len(records), topic, len(keys))
		}
		return nil
	})
}

// expireProcessed moves the start of the trips as retention does.
func (l *life) expireProcessed() {
	l.tell("retention deletes processed trips")
	committed := l.committed()
	for partition := range l.producer.partitions["trips"] {
		tp := client.TopicPartition{Topic: "trips", Partition: partition}
		l.deleteBefore(tp, max(committed[tp]-l.Rand().Int64N(2)*10, 0))
	}
}

func (l *life) expireUnprocessed() {
	l.settle()
	l.stopAll()
	committed, before := l.committed(), len(l.history)
	l.publishBacklog()
	last := l.anyOf(slices.DeleteFunc(slices.Clone(l.history[before:]), func(m client.Message) bool { return m.Topic != "trips" }))
	tp := placeOf(last)
	if _, hasOffset := committed[tp]; hasOffset {
		l.tell("retention deletes the offsets %d to %d of %v, which are not processed", committed[tp], last.Offset, tp)
		l.deleteBefore(tp, last.Offset+1)
		l.history = slices.DeleteFunc(l.history, func(m client.Message) bool {
			return placeOf(m) == tp && committed[tp] <= m.Offset && m.Offset <= last.Offset
		})
		l.expectLostInput()
	}
	l.deploy(l.version)
	l.settle()
}

func (l *life) truncateChangelog() {
	l.settle()
	l.stopAll()
	last := l.anyOf(l.read(stateLog))
	l.tell("the records of %v are deleted up to offset %d", placeOf(last), last.Offset)
	l.setConfigs(stateLog, map[string]string{"cleanup.policy": "compact,delete"})
	l.deleteBefore(placeOf(last), last.Offset+1)
	l.setConfigs(stateLog, map[string]string{"cleanup.policy": "compact"})
	l.expectReset()
	if l.nodes > 1 { // one of them may not have the last change yet
		l.expect("has cleanup.policy", false, func() { l.deploy(l.version) }).times = 10
	}
	l.deploy(l.version)
	l.settle()
}

// rewind sets an offset back. A join with a table keeps nothing of its trips, so it rightly emits them again.
func (l *life) rewind() {
	if l.version.partner == "cars" {
		return
	}
	l.settle()
	l.stopAll()
	committed := l.committed()
	processed := slices.DeleteFunc(l.read("trips"), func(m client.Message) bool { return m.Offset >= committed[placeOf(m)] })
	if len(processed) > 0 {
		first := l.anyOf(processed)
		l.tell("the group's offset of %v is set back from %d to %d", placeOf(first), committed[placeOf(first)], first.Offset)
		l.Await(patience, func() error {
			return client.SetGroupOffsets(l.t.Context(), l.Client(), rides, map[client.TopicPartition]int64{placeOf(first): first.Offset})
		})
		l.expectReset()
	}
	l.deploy(l.version)
	l.settle()
}

func (l *life) replay() {
	l.settle()
	l.reset(l.version)
	l.settle()
}
