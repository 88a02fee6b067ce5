package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/client"
)

func TestStrictKeepsTheFaultsOfASeed(t *testing.T) {
	want := append(drawTrialFaults(1, &App{WriteFaults: true}), instanceFault{number: 10, action: largeBacklog})
	if got := drawTrialFaults(1, &App{WriteFaults: true, Strict: true}); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestEachTopicGetsItsSamplesInTurn(t *testing.T) {
	s := newSampler(&Command{Topic: "a", MoreTopics: []string{"b"}, Samples: []client.Message{
		{Value: []byte("{{n}}")}, {Topic: "b", Value: []byte("ping {{no-result}}")},
	}})
	for n, want := range []string{"a,0,rec-00000", "a,1,rec-00001", "b,2,rec-00002", "b,ping,"} {
		id, m := s.record(n)
		if got := fmt.Sprintf("%s,%s,%s", m.Topic, m.Value, id); got != want {
			t.Errorf("record %d: got %q, want %q", n, got, want)
		}
	}
}

func TestResultCountsEachOfItsRecordsOnce(t *testing.T) {
	s := newCommandStage(t.Context(), Command{Topic: "t"}, &trial{})
	want := []string{"rec-00001", "rec-00002"}
	for _, id := range want {
		s.trial.records.add(id, client.Message{}, required)
	}
	got := s.findResultIDs(client.Message{Key: []byte("rec-00002"), Value: []byte("REC-00002 rec-00001 rec-00003")})
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLookupFailsIfNoneIsStoredAndWarnsIfSomeAreMissing(t *testing.T) {
	for lookup, want := range map[string]string{"true": "", `test "$1" = x`: "warning", "false": atLeastOnce} {
		x := &trial{}
		s := newCommandStage(t.Context(), Command{Topic: "t", Lookup: lookup}, x)
		if err := s.broker.open(t.TempDir()); err != nil {
			t.Fatal(err)
		}
		for _, id := range []string{"x", "y"} {
			x.records.add(id, client.Message{}, required)
			x.countProcessed("a", id)
		}
		go func() {
			defer s.end(errTrialOver)
			s.checkDatabase()
		}()
		<-x.over
		s.broker.close()
		got := x.found.guarantee
		if s.lookupWarning.Load() != nil {
			got += "warning"
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", lookup, got, want)
		}
	}
}

func TestHintForACrashNeedsEvidence(t *testing.T) {
	i := &commandInstance{name: "a"}
	s := &commandStage{instances: []*commandInstance{i}}
	check := func(want string) {
		t.Helper()
		got := s.suggestCause(trialResult{found: finding{guarantee: noCrash, instance: "a"}})
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got the hint %q, want %q", got, want)
		}
	}
	check("")
	i.sawTopic(new("refunds"), kerr.UnknownTopicOrPartition.Code)
	check("refunds, which does not exist")
	i.sawTopic(new("refunds"), 0)
	check("")
	i.printed.add("OSError: [Errno 98] Address already in use")
	check("its own ports")
}
