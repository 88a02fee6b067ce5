package partitions

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
)

// listener is a partition's actor that notes what it hears of links.
type listener struct {
	news  *linkNews
	heard []msg.Message
	// deaf: it never says that it has heard the news, as if its disk hung.
	deaf bool
}

func (*listener) Started(*actors.Context) error { return nil }
func (*listener) Idle(*actors.Context)          {}
func (*listener) Stopped(*actors.Context)       {}
func (a *listener) Receive(_ *actors.Context, m msg.Message) {
	last, isLast := m.(newsHeard)
	switch {
	case !isLast:
		a.heard = append(a.heard, m)
	case !a.deaf:
		a.news.heard(last.group)
	}
}

// audience are a node's partitions.
type audience struct {
	*linkNews
	steps      *actors.Deterministic
	time       *clock.Virtual
	partitions []*hosted
	listeners  []*listener
}

func newAudience(t *testing.T, partitions int) *audience {
	t.Helper()
	a := &audience{steps: actors.NewDeterministic(1), time: clock.NewVirtual(time.Unix(1_000_000, 0))}
	a.linkNews = newLinkNews(actors.NewSystem(actors.Options{Clock: a.time, Dispatcher: a.steps}))
	for i := range partitions {
		l := &listener{news: a.linkNews}
		ref, err := a.system.Spawn(actors.Spec{Name: msg.PartitionName(msg.TopicPartition{Partition: int32(i)}),
			New: func() actors.Actor { return l }})
		if err != nil {
			t.Fatal(err)
		}
		p := &hosted{phase: running}
		p.running.Store(&ref)
		a.partitions, a.listeners = append(a.partitions, p), append(a.listeners, l)
	}
	a.steps.Run()
	return a
}

func (a *audience) informed() (n int) {
	for _, l := range a.listeners {
		if len(l.heard) > 0 {
			n++
		}
	}
	return n
}

func TestPartitionsHearAllNewsInOrder(t *testing.T) {
	a := newAudience(t, 3*newsGroup)
	first, others := a.partitions[:1], a.partitions[1:]
	a.tell(peerDown{2}, first, others)
	a.tell(peerGone{2}, a.partitions[:2*newsGroup], a.partitions[2*newsGroup:]) // some are in use by now
	a.steps.Run()
	a.tell(peerUp{2}, first, others)
	a.steps.Run()
	for i, l := range a.listeners {
		if want := []msg.Message{peerDown{2}, peerGone{2}, peerUp{2}}; !slices.Equal(l.heard, want) {
			t.Fatalf("partition %d heard %v, want %v", i, l.heard, want)
		}
	}
	owed := slices.DeleteFunc(slices.Clone(a.partitions), func(p *hosted) bool { return !p.lacksNews.Load() })
	if len(owed)+len(a.queue)+len(a.news) > 0 {
		t.Errorf("%d partitions, %d turns and %d messages are left, want none", len(owed), len(a.queue), len(a.news))
	}
}

// The last partition of the first group handles nothing.
func TestIdlePartitionsHearNewsInGroups(t *testing.T) {
	a := newAudience(t, 1+3*newsGroup)
	a.listeners[newsGroup].deaf = true
	a.tell(peerDown{2}, a.partitions[:1], a.partitions[1:])
	a.steps.Run()
	if got, want := a.informed(), 1+newsGroup; got != want {
		t.Errorf("%d partitions have heard the news, want %d: the one in use, and a group", got, want)
	}
	a.time.Advance(newsTimeout)
	a.steps.Run()
	if got, want := a.informed(), len(a.partitions); got != want {
		t.Errorf("after a timeout %d partitions have heard the news, want all %d", got, want)
	}
}

func TestPartitionHearsItsNewsBeforeARaftMessage(t *testing.T) {
	a := newAudience(t, 2*newsGroup)
	a.listeners[newsGroup-1].deaf = true
	a.tell(peerDown{2}, nil, a.partitions)
	a.catchUp(a.partitions[newsGroup])
	a.steps.Run()
	if got, want := a.informed(), newsGroup+1; got != want {
		t.Errorf("%d partitions have heard the news, want %d: a group, and the one that gets a message", got, want)
	}
}

func TestStoppedPartitionsDontDelayNews(t *testing.T) {
	a := newAudience(t, 3*newsGroup)
	for _, p := range a.partitions[:2*newsGroup] {
		p.running.Store(nil)
	}
	a.tell(peerDown{2}, nil, a.partitions)
	a.steps.Run()
	if got, want := a.informed(), newsGroup; got != want {
		t.Errorf("%d partitions have heard the news, want the %d that run", got, want)
	}
}

// Members of idle consumer groups wait for their coordinator when its node is lost.
func TestInternalTopicsAreAlwaysInUse(t *testing.T) {
	var h Host
	for _, c := range []struct {
		topic string
		want  bool
	}{{msg.OffsetsTopic, true}, {msg.TransactionsTopic, true}, {"orders", false}} {
		if got := h.isBusy(&hosted{host: &h, spec: &replica.Spec{Topic: c.topic}}); got != c.want {
			t.Errorf("an idle partition of %s counts as in use: %v, want %v", c.topic, got, c.want)
		}
	}
}
