package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// quietTime is how long the source must have nothing new before the import can finish. Producers send again after less.
const quietTime = 5 * time.Second

// ending finishes an import once the producers have stopped.
type ending struct {
	importer *Importer
	ends     map[place]int64 // where the partitions of the source ended
	since    time.Time       // ends has not changed since then
}

// advance looks whether the source has stopped, and everything is copied. Then it opens the topics to producers.
func (e *ending) advance(ctx context.Context) (done bool, err error) {
	i := e.importer
	topics := i.copied()
	if len(topics) == 0 {
		return true, i.refresh(ctx, false) // it tells whether they were replaced
	}
	if err := stopped(topics); err != nil {
		return false, fmt.Errorf("%w\nthe import is not finished", err)
	}
	now, err := i.sourceEnds(ctx, topics)
	if err != nil {
		i.problem("the ends of the source", err)
		return false, nil
	}
	i.problem("the ends of the source", nil)
	if i.FinalEnds != nil {
		e.ends = byPlace(i.FinalEnds)
		if late := changed(e.ends, now); len(late) > 0 {
			return false, fmt.Errorf("a producer still writes in the source: %s", SomeOf(late))
		}
	}
	if e.ends == nil || len(changed(e.ends, now)) > 0 {
		e.ends, e.since = now, i.Clock.Now()
		return false, nil
	}
	if i.Clock.Now().Sub(e.since) < quietTime || !isCopied(topics, now) {
		return false, nil
	}
	ready, err := e.copyRest(ctx)
	if err != nil {
		return false, fmt.Errorf("%w\nthe import is not finished, and its topics take no producers yet", err)
	}
	if topics = i.copied(); !ready || !isCopied(topics, now) {
		return false, nil // there is a new topic, partition, record or leader
	}
	unfinished, err := i.copiesIn(ctx, Importing, false)
	if err != nil {
		return false, fmt.Errorf("%w\nthe import is not finished, and its topics take no producers yet", err)
	}
	// The ledger stays while other copies need the source's revocations.
	if i.FinalEnds != nil || slices.ContainsFunc(unfinished, func(name string) bool { return !i.Selected(name) }) {
		return true, e.open(ctx, topics)
	}
	// From now on clients depend on the ACLs here, so a later import must not delete them when they are revoked in the source.
	if err := i.ledger.clear(ctx); err != nil {
		i.Say(fmt.Sprintf("%v; delete that topic, or a later import deletes the ACLs and quotas that the source revokes", err))
	}
	return true, e.open(ctx, topics)
}

// stopped returns why partitions can't be copied: the first reason for each topic.
func stopped(topics []topic) (all error) {
	for _, t := range topics {
		if n := slices.IndexFunc(t.partitions, func(p *partition) bool { return p.stopped() != nil }); n >= 0 {
			all = errors.Join(all, t.partitions[n].stopped())
		}
	}
	return all
}

// copyRest copies everything but records for the last time. Offsets and ACLs have to be complete, since nothing copies them after the
// topics are open, and clients would skip or repeat records, or have other permissions. Missing quotas are only reported.
func (e *ending) copyRest(ctx context.Context) (ready bool, err error) {
	i := e.importer
	if err := i.refresh(ctx, false); err != nil {
		return false, err
	}
	if err := i.checkFinish(ctx); err != nil {
		return false, err
	}
	ends := map[string][]int64{}
	for _, t := range i.copied() {
		for _, p := range t.partitions {
			ends[t.name] = append(ends[t.name], e.ends[p.place()])
		}
	}
	err = i.Settle(ctx, ends)
	return i.pending.Load() == nil, err
}

// open ends the import of topics. From then on they are ordinary ones.
func (e *ending) open(ctx context.Context, topics []topic) error {
	i := e.importer
	names := make([]string, len(topics))
	for n := range topics {
		names[n] = topics[n].name
	}
	e.noteEnds(ctx, topics)
	off := []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: storedConfig}}
	for some := range slices.Chunk(names, 200) {
		answers, err := i.target.AlterTopicConfigs(ctx, off, some...)
		if err != nil {
			return fmt.Errorf("opening topics to producers: %w; try again", err)
		}
		for _, a := range answers {
			if a.Err != nil {
				err = errors.Join(err, fmt.Errorf("opening %s to producers: %w", a.Name,
					i.to.explain(why(a.Err, a.ErrMessage), "AlterConfigs on topic "+a.Name)))
			} else {
				i.forget(a.Name)
			}
		}
		if err != nil {
			return err
		}
	}
	now, err := i.sourceEnds(ctx, topics)
	if err != nil {
		return fmt.Errorf("the import is finished, but whether the source got records meanwhile is unknown: %w", err)
	}
	if late := changed(e.ends, now); len(late) > 0 {
		return fmt.Errorf("the import is finished, but the source got records meanwhile, which are missing here: %s; a producer still "+
			"writes there", strings.Join(late, ", "))
	}
	return nil
}

// sourceEnds returns the high watermarks of the source.
func (i *Importer) sourceEnds(ctx context.Context, topics []topic) (map[place]int64, error) {
	names := make([]string, len(topics))
	for n := range topics {
		names[n] = topics[n].name
	}
	all := map[place]int64{}
	if len(names) == 0 {
		return all, nil // an empty list would ask for all topics
	}
	listed, err := kafkaclient.CompleteOffsets(i.source.ListEndOffsets(ctx, names...))
	listed.Each(func(o kadm.ListedOffset) { all[place{o.Topic, o.Partition}] = o.Offset })
	return all, err
}

func byPlace(ends map[string][]int64) map[place]int64 {
	all := map[place]int64{}
	for topic, partitions := range ends {
		for n, end := range partitions {
			all[place{topic, int32(n)}] = end
		}
	}
	return all
}

// changed names the partitions whose ends differ.
func changed(before, now map[place]int64) []string {
	var names []string
	for name, end := range now {
		if was, ok := before[name]; !ok || was != end {
			names = append(names, fmt.Sprintf("%s (offsets %d to %d)", name, was, end))
		}
	}
	slices.Sort(names)
	return names
}

// isCopied reports whether the copy ends where the source does, and has been compared with it.
func isCopied(topics []topic, ends map[place]int64) bool {
	for _, t := range topics {
		for _, p := range t.partitions {
			if end, ok := ends[p.place()]; !ok || p.next.Load() != end || !p.isChecked() || p.stopped() != nil {
				return false
			}
		}
	}
	return true
}
