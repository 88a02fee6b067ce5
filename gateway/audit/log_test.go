package audit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
)

var (
	ann = &auth.Client{Principal: auth.User("ann"), Address: netip.MustParseAddr("192.0.2.1")}
	bob = &auth.Client{Principal: auth.User("bob"), Address: netip.MustParseAddr("192.0.2.1")}
)

type line struct {
	Principal, Client, Action, Name, Outcome, Code string
	Details                                        []string
	More                                           int `json:"more_details"`
	Requests                                       int
}

// newLog returns a log at the level error, and what returns its lines since the last call.
func newLog(t *testing.T) (*Log, *clock.Virtual, func() []line) {
	var text bytes.Buffer
	now := clock.NewVirtual(time.Unix(1e9, 0))
	return New(zerolog.New(&text).Level(zerolog.ErrorLevel), now), now, func() (all []line) {
		for one := range strings.Lines(text.String()) {
			all = append(all, line{})
			if err := json.Unmarshal([]byte(one), &all[len(all)-1]); err != nil {
				t.Fatalf("%v in %s", err, one)
			}
		}
		text.Reset()
		return all
	}
}

func TestFloodOfFailuresHidesNoChange(t *testing.T) {
	l, now, lines := newLog(t)
	for range 3 * MaxLines {
		l.Record(ann, Change{Err: kerr.TopicAlreadyExists})
	}
	if got := len(lines()); got != MaxLines {
		t.Errorf("failures: got %d lines, want %d", got, MaxLines)
	}
	l.Record(ann, Change{})
	l.Record(ann, Change{Err: kerr.RequestTimedOut})
	l.Record(bob, Change{Err: kerr.TopicAlreadyExists})
	if got := lines(); len(got) != 3 || got[0].Outcome != "ok" || got[1].Outcome != "unknown" || got[2].Outcome != "failed" {
		t.Errorf("got %+v, want the outcomes ok, unknown and failed", got)
	}
	now.Advance(Period)
	if got := lines(); len(got) != 1 || got[0].Principal != "User:ann" || got[0].Requests != 2*MaxLines {
		t.Errorf("after the period: got %+v, want the %d failures of ann that were left out", got, 2*MaxLines)
	}
}

func TestOnePrincipalWithManyAddressesTakesNoLinesOfAnother(t *testing.T) {
	limiter := NewLimiter(clock.NewVirtual(time.Unix(1e9, 0)), nil)
	for address, n := netip.MustParseAddr("2001:db8::"), 0; n < 3*maxClients; address, n = address.Next(), n+1 {
		limiter.Admit(&auth.Client{Principal: ann.Principal, Address: address}, "")
	}
	if admitted := limiter.Admit(bob, ""); !admitted || len(limiter.clients) > maxClients+2 {
		t.Errorf("got admitted = %v and %d clients, want true and at most %d", admitted, len(limiter.clients), maxClients+2)
	}
}

func TestConsumerWithoutMembershipGetsOneLineAndEachToolAnother(t *testing.T) {
	l, now, lines := newLog(t)
	commit := &msg.CommitOffsets{Group: "g", Offsets: []msg.CommittedOffset{{Topic: "t", Offset: 5}}}
	expect := func(what string, want int) {
		t.Helper()
		if got := lines(); len(got) != want {
			t.Errorf("%s: got %+v, want %d lines", what, got, want)
		}
	}
	l.RecordCommit(ann, 1, commit, kerr.NotCoordinator)
	for range 100 {
		l.RecordCommit(ann, 1, commit, nil)
		now.Advance(5 * time.Second)
	}
	expect("a failure, and then a series", 2)
	for connection := range 2 * MaxLines {
		l.RecordCommit(ann, 2+connection, commit, nil)
	}
	expect("other connections", 2*MaxLines)
	now.Advance(Period)
	l.RecordCommit(ann, 1, commit, nil)
	expect("after a pause", 1)
	commit.MemberID = "m"
	l.RecordCommit(bob, 1, commit, nil)
	expect("a member", 0)
}

func TestTopicOfAPublisherHasItsAuthorAlsoInAFlood(t *testing.T) {
	l, now, lines := newLog(t)
	for n := range maxRecent {
		l.ExpectTopic(ann, fmt.Sprint(n))
	}
	l.ExpectTopic(bob, "late")
	if got := lines(); l.Creator("7") != ann || len(got) != 1 || got[0].Principal != "User:bob" || got[0].Outcome != "unknown" {
		t.Errorf("got the creator %v and %+v, want ann, and a line of bob with the outcome unknown", l.Creator("7"), got)
	}
	now.Advance(Period)
	l.ExpectTopic(bob, "later")
	if got, old := l.Creator("later"), l.Creator("7"); got != bob || old.Principal != auth.Anonymous {
		t.Errorf("after the period: got the creators %v and %v, want bob and an anonymous one", got, old)
	}
}

func TestLineIsBoundedAndKeepsTextAsText(t *testing.T) {
	l, _, lines := newLog(t)
	q := &msg.DeleteOffsets{Group: "g\"\n{" + strings.Repeat("ü", 10_000), Offsets: make([]msg.CommittedOffset, maxDetails+3)}
	q.Offsets[0].Topic = strings.Repeat("%s", 10_000)
	l.RecordRequest(ann, q, nil, func() {})
	got := lines()
	if len(got) != 1 || !strings.HasPrefix(got[0].Name, "g\"\n{ü") || len(got[0].Name) > maxNameBytes+10 || got[0].More != 3 ||
		got[0].Details[0] != strings.Repeat("%s", maxDetailBytes/2)+"..." {
		t.Errorf("got %.400v, want one line with a truncated name and detail, and 3 more details", got)
	}
}

func TestNodeAndLinksHaveNoLines(t *testing.T) {
	l, _, lines := newLog(t)
	l.Record(nil, Change{})
	l.Record(auth.NewLinkClient(), Change{})
	l.Record(Author(nil), Change{})
	if got := lines(); len(got) != 1 || got[0].Principal != "User:ANONYMOUS" || got[0].Client != "unknown" {
		t.Errorf("got %+v, want only the line of an anonymous client with an unknown address", got)
	}
}
