//go:build e2e

package links

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/test/poll"
)

// watcher keeps all that the target of a link ever shows of the load, to check two promises: the copy is a prefix of the committed
// records of its source, and the offsets of a job never pass input whose output is missing. It also checks the link's
// reports (claims_test.go).
type watcher struct {
	target *site
	cancel func()
	work   sync.WaitGroup
	// history counts from began on: earlier records may be those of a cluster that was lost.
	history *history
	began   time.Time
	// pausedAt has the ends of the source after a pause without a warning. refuted has the evidence against claims.
	pausedAt kadm.ListedOffsets
	refuted  sync.Map

	mu      sync.Mutex
	seen    map[string][]partition
	samples []sample
}

// sample has the offsets of billing, and where the topics ended just after those were read.
type sample struct {
	committed        [partitionsOfLoad]int64
	orders, payments []int64
}

func watch(target *site, h *history) *watcher {
	ctx, cancel := context.WithCancel(target.t.Context())
	w := &watcher{target: target, cancel: cancel, history: h, began: time.Now(), seen: map[string][]partition{}}
	for _, look := range []func(context.Context) error{w.look, w.checkStatus} {
		w.work.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
				_ = look(ctx) // nodes die
			}
		})
	}
	target.t.Cleanup(w.work.Wait)
	return w
}

func (w *watcher) look(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	offsets, err := w.target.admin.FetchOffsets(ctx, billing)
	if err != nil {
		w.target.client.ForceMetadataRefresh() // franz-go keeps a dead coordinator until its node leaves the metadata
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, topic := range topicsOfLoad {
		if w.seen[topic], err = w.target.readOn(ctx, topic, w.seen[topic]); err != nil {
			return err
		}
	}
	s := sample{orders: endsOf(w.seen[orders]), payments: endsOf(w.seen[payments])}
	offsets.Each(func(o kadm.OffsetResponse) { s.committed[o.Partition] = max(o.At, 0) })
	if len(w.samples) == 0 || w.samples[len(w.samples)-1].committed != s.committed {
		w.samples = append(w.samples, s)
	}
	return nil
}

// billed returns the sum of the job's offsets in the target.
func (w *watcher) billed() (sum int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.samples[max(len(w.samples)-1, 0):] {
		for _, offset := range s.committed {
			sum += offset
		}
	}
	return sum
}

// stop takes a last look. Call it before producers write to the target.
func (w *watcher) stop() {
	w.target.t.Helper()
	w.cancel()
	w.work.Wait()
	poll.NoError(w.target.t, func() error { return w.look(w.target.ctx()) })
}

// check compares what was seen with the source.
func (w *watcher) check(source *site) {
	t := w.target.t
	t.Helper()
	for claim, evidence := range w.refuted.Range {
		t.Errorf("%s: %s", claim, evidence)
	}
	for _, topic := range topicsOfLoad {
		var original []partition
		poll.NoError(t, func() error { // a source that has restarted may show less for a moment
			original = source.read(topic)
			for n, p := range w.seen[topic] {
				if p.next > original[n].next {
					return fmt.Errorf("the copy of %s:%d: got the end %d, want at most %d", topic, n, p.next, original[n].next)
				}
			}
			return nil
		})
		for n, p := range w.seen[topic] {
			check(t, isPrefix(topic, n, p, original[n].entries))
		}
	}
	for _, s := range w.samples {
		check(t, w.checkOffsets(s))
	}
}

func isPrefix(topic string, number int, copied partition, original []entry) error {
	want := slices.DeleteFunc(slices.Clone(original), func(e entry) bool { return e.offset >= copied.next })
	got := copied.entries
	if topic == accounts { // the source may have compacted records since they were copied, but only for a later one of their key
		last, kept := map[string]int64{}, map[int64]bool{}
		for _, e := range original {
			last[e.key], kept[e.offset] = e.offset, true
		}
		seen := map[int64]bool{}
		got = slices.DeleteFunc(slices.Clone(got), func(e entry) bool {
			seen[e.offset] = true
			return !kept[e.offset] && last[e.key] > e.offset
		})
		want = slices.DeleteFunc(want, func(e entry) bool { return !seen[e.offset] && last[e.key] > e.offset }) // and so may the copy
	}
	return sameEntries(fmt.Sprintf("the copy of %s:%d", topic, number), got, want)
}

func (w *watcher) checkOffsets(s sample) error {
	paid := map[string]bool{}
	for n, p := range w.seen[payments] {
		for _, e := range p.entries {
			paid[e.key] = paid[e.key] || e.offset < s.payments[n]
		}
	}
	for n, p := range w.seen[orders] {
		if s.committed[n] > s.orders[n] {
			return fmt.Errorf("the job's offset in the copy of orders:%d: got %d, want at most its end, %d", n, s.committed[n], s.orders[n])
		}
		for _, e := range p.entries {
			if e.offset < s.committed[n] && !paid[e.key] {
				return fmt.Errorf("got the job's offsets %v while the payments ended at %v, want the payment of orders:%d offset %d first",
					s.committed, s.payments, n, e.offset)
			}
		}
	}
	return nil
}
