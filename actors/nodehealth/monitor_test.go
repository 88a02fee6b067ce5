package nodehealth

import (
	"slices"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

const day = 86400

// machine is a node whose clock has a monotonic reading, and a time of day that is some seconds ahead.
type machine struct {
	*clock.Virtual
	*Monitor
	boot  time.Time
	ahead int64
	down  bool
	// lag delays what it sends.
	lag time.Duration
}

func (m *machine) Now() time.Time { return clock.Shift(m.boot.Add(m.Passed()), m.ahead) }

// shows returns how many seconds the node's clock is ahead.
func (m *machine) shows() int64 { return m.Clock().Now().Unix() - m.boot.Add(m.Passed()).Unix() }

// verdict is T if the clock is trusted, W if it is wrong, and U if it is unconfirmed.
func (m *machine) verdict() (v string) {
	s, _ := m.Status(m.node)
	for i, is := range []bool{m.TrustsClock(), s.Sick == msg.WrongClock, s.ClockUnconfirmed} {
		if is {
			v += "TWU"[i : i+1]
		}
	}
	return v
}

func start(ahead ...int64) (v *clock.Virtual, all []*machine) {
	boot := time.Now()
	v = clock.NewVirtual(boot)
	for i := range ahead {
		m := &machine{Virtual: v, boot: boot, ahead: ahead[i]}
		m.Monitor = New(msg.NodeID(i), m, time.Minute, zerolog.Nop())
		send := func(to msg.NodeID, frame []byte) {
			if !m.down {
				v.AfterFunc(time.Millisecond+m.lag, func() { all[to].Receive(m.node, frame) })
			}
		}
		m.Start(Hooks{DiskFull: func() bool { return false }, Act: func(Handover) {}, Send: send, SendBulk: send,
			Echo: func(msg.NodeID) time.Time { return time.Time{} }})
		m.SetCluster(slices.Delete([]msg.NodeID{0, 1, 2, 3, 4}[:len(ahead)], i, i+1))
		all = append(all, m)
	}
	return v, all
}

func TestTheMajorityDecidesWhichClocksAreRight(t *testing.T) {
	for want, ahead := range map[string][]int64{
		"T": {day}, "TT": {0, 59}, "UU": {0, 61}, "TTW": {0, 0, day}, "WTT": {-50 * 365 * day, 0, 0}, "UUU": {0, day, -day},
		"UUUU": {0, 0, day, day}, "TTTW": {0, 0, 0, day}, "WWTTT": {day, day, 0, 0, 0},
	} {
		v, all := start(ahead...)
		if got := all[0].TrustsClock(); got != (len(all) == 1) {
			t.Errorf("%v: got the trust %t before a comparison, want it only for a single node", ahead, got)
		}
		v.Advance(time.Second)
		for i, m := range all {
			if got := m.verdict(); got != want[i:i+1] || got == "W" && m.shows() != 0 {
				t.Errorf("%v, node %d: got %s with a clock %d s ahead, want %c", ahead, i, got, m.shows(), want[i])
			}
		}
	}
}

func TestJumpCountsOnlyOnceAMajorityConfirmsIt(t *testing.T) {
	v, all := start(0, 0, 0)
	v.Advance(time.Second)
	m := all[0]
	m.ahead = day
	for range 300 {
		if m.TrustsClock() || m.shows() != 0 {
			t.Fatalf("at %v: got %s with a clock %d s ahead, want no trust and 0", v.Passed(), m.verdict(), m.shows())
		}
		v.Advance(10 * time.Millisecond)
	}
	all[1].ahead = day
	v.Advance(msg.FirstProbation + 2*msg.HealthReport)
	if m.verdict() != "T" || m.shows() != day {
		t.Errorf("got %s with a clock %d s ahead, want T and a day", m.verdict(), m.shows())
	}
}

func TestSingleNodeFollowsItsMachine(t *testing.T) {
	v, all := start(0)
	v.Advance(time.Second)
	all[0].ahead = day
	if m := all[0]; m.verdict() != "T" || m.shows() != day {
		t.Errorf("got %s with a clock %d s ahead, want T and a day", m.verdict(), m.shows())
	}
}

func TestTrustOutlastsARestartButNotAnOutage(t *testing.T) {
	v, all := start(0, 0)
	v.Advance(time.Second)
	all[1].down = true
	for _, want := range []string{"T", "U"} {
		v.Advance(sampleLifetime * 2 / 3)
		if got := all[0].verdict(); got != want || all[0].Fit(1) {
			t.Errorf("at %v: got %s, and the silent node is fit: %t, want %s and false", v.Passed(), got, all[0].Fit(1), want)
		}
	}
}

func TestDiskIsSlowIfItStallsForHalfOfTheTime(t *testing.T) {
	for _, tt := range []struct {
		count int
		takes time.Duration
		want  msg.Sickness
	}{
		{100, 400 * time.Millisecond, 0}, {1, 4 * time.Second, 0},
		{1, 5 * time.Second, msg.SlowDisk}, {8, 1100 * time.Millisecond, msg.SlowDisk},
	} {
		v, all := start(0, 0)
		for range tt.count {
			generation := all[0].Begin()
			v.Advance(tt.takes)
			all[0].End(generation)
		}
		if got, _ := all[1].Sickness(0); got != tt.want {
			t.Errorf("%d syncs of %v: got %q, want %q", tt.count, tt.takes, got, tt.want)
		}
	}
}

func TestRelapsesLengthenTheProbation(t *testing.T) {
	var r recovery
	now := time.Unix(0, 0)
	for _, want := range []int{10, 20, 40, 80, 160, 300, 300, 10} {
		if want == 10 {
			now = now.Add(msg.RelapseWithin)
		}
		got := 0
		for r.observe(msg.FullDisk, now); r.sick != 0; got++ {
			now = now.Add(time.Second)
			r.observe(0, now)
		}
		if got != want {
			t.Errorf("got %d s, want %d s", got, want)
		}
	}
}

// The bytes are those of release 9afeb794. Never change them: see docs/CONTRIBUTING.md.
func TestReportKeepsItsBytes(t *testing.T) {
	const frame = "\x05\x02\x00\x00\x00\x00\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00\x01\x00"
	want := report{Status: Status{Sick: msg.FullDisk, ClockUnconfirmed: true}, response: true, asked: 7, wall: time.UnixMilli(256)}
	if got, _ := decodeReport([]byte(frame + "\x00\x00\x00\x00later fields")); got != want || string(want.encode()) != frame {
		t.Errorf("got %+v and %q, want %+v and %q", got, want.encode(), want, frame)
	}
	if got, ok := decodeReport([]byte(frame[1:])); ok {
		t.Errorf("got %+v from a short frame, want nothing", got)
	}
}

func TestOtherNodesKnowOfAStopForAsLongAsItLasts(t *testing.T) {
	v, all := start(0, 0)
	v.Advance(time.Second)
	all[0].Close()
	for _, after := range []time.Duration{2 * time.Millisecond, time.Minute} {
		v.Advance(after)
		if got, known := all[1].Status(0); !known || !got.Stopping || got.Defects != 0 || all[0].Stopping(1) {
			t.Errorf("after %v: got %+v, known: %t, want only node 0 to be stopping, without a defect", after, got, known)
		}
	}
}

// improvingClock fires each timer a little less late than the one before.
type improvingClock struct {
	*clock.Virtual
	timers time.Duration
}

func (c *improvingClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	c.timers++
	return c.Virtual.AfterFunc(d+time.Millisecond-c.timers, f)
}

func TestJitterOfTimersDelaysNoReport(t *testing.T) {
	const want = 60
	c, got := &improvingClock{Virtual: clock.NewVirtual(time.Unix(1000, 0))}, 0
	m := New(1, c, time.Minute, zerolog.Nop())
	m.Start(Hooks{DiskFull: func() bool { return false }, Act: func(Handover) {}, Send: func(_ msg.NodeID, frame []byte) {
		got++
		r, _ := decodeReport(frame)
		r.response = true
		c.Virtual.AfterFunc(0, func() { m.Receive(2, r.encode()) })
	}, SendBulk: func(msg.NodeID, []byte) {}, Echo: func(msg.NodeID) time.Time { return c.Now() }})
	m.SetCluster([]msg.NodeID{2})
	c.Advance(10 * time.Second)
	got = 0
	c.Advance(want * msg.HealthReport)
	if got != want {
		t.Errorf("got %d reports in a minute, want %d", got, want)
	}
}
