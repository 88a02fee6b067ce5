package sim

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/sim/internal/proxy"
)

func TestOnlyWrongCommitsAndReadsAreFindings(t *testing.T) {
	// Each script begins when a owns the partition and has committed 5. The records end at offset 9, where a marker is.
	for script, want := range map[string]string{
		"b owns, b reads 5, b commits 7":       "",
		"a commits 7, a reads 6":               "",
		"a revokes, a commits 7, b owns":       "",
		"b owns, a reads 2":                    "",
		"b owns, a sends 7, b commits 7":       "",
		"a#2 commits 7":                        "",
		"a commits 10, a commits 9":            "",
		"a disconnects, a commits 4":           "",
		"a prepares 7, b owns, a completes":    "",
		"b owns, a prepares 7, a completes":    noLateCommit,
		"b owns, a commits 7":                  noLateCommit,
		"b owns, a commits 3, b reads 3":       noLateCommit,
		"a commits 4":                          noRewind,
		"a disconnects, b owns, b commits 4":   noRewind,
		"b owns, b reads 4":                    noRewind,
		"b owns, b reads 5, b owns, b reads 0": noRewind,
		"a pauses, b owns, a commits 7":        noLateCommit,
		"a upgrades, b owns, a commits 7":      noLateCommit,

		"a upgrades, a pauses, b owns, a commits 7, b commits 6": "",
		"a uses-kafka-go, b owns, a commits 3":                   "",
	} {
		for _, allowLag := range []bool{false, true} {
			x := &trial{}
			newCommandStage(t.Context(), Command{Topic: "t", AllowLag: allowLag}, x)
			for n := range int64(9) {
				x.records.add(fmt.Sprint(n), client.Message{Topic: "t"}, required)
				x.records.setPosition(fmt.Sprint(n), client.Ack{Offset: n})
			}
			playHandovers(x.timeline, "a owns, a commits 5, "+script)
			x.checkOffsets()
			got := ""
			for _, f := range x.warnings {
				got += f.guarantee
			}
			if allowLag {
				want = ""
			}
			if got != want {
				t.Errorf("%s, with AllowLag %t: got %q, want %q", script, allowLag, got, want)
			}
		}
	}
}

func playHandovers(l *timeline, script string) {
	p := client.TopicPartition{Topic: "t"}
	g := &ownedGroup{committed: map[client.TopicPartition]int64{}, shown: map[string]string{}}
	l.groups["g"] = g
	var c offsetCommit
	for step := range strings.SplitSeq(script, ", ") {
		name, verb, offset := "", "", int64(0)
		_, _ = fmt.Sscan(step, &name, &verb, &offset) // some steps have no offset
		switch verb {
		case "owns":
			g.classic = map[string]*owner{name: {name, []client.TopicPartition{p}}}
		case "revokes":
			g.classic[name].partitions = nil
		case "reads":
			l.sawRead(name, p, offset)
		case "disconnects":
			l.sawAbsence(name, disconnectInstance)
		case "pauses":
			l.sawAbsence(name, pauseInstance)
		case "uses-kafka-go":
			l.sawClient(name, "billing@host (github.com/segmentio/kafka-go)")
		case "upgrades":
			g.consumer = map[string]*owner{"upgraded": {name: name}}
		case "sends", "prepares", "commits":
			topic := kmsg.OffsetCommitRequestTopic{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}}
			q := &kmsg.OffsetCommitRequest{Version: 9, Group: "g", Topics: []kmsg.OffsetCommitRequestTopic{topic}}
			l.sawRequest(name, proxy.DecodeRequest(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1)))
			c = offsetCommit{group: "g", partition: p, value: (&kmsg.OffsetCommitValue{Offset: offset}).AppendTo(nil)}
			l.attributeCommit(&c)
		}
		if verb == "commits" || verb == "completes" {
			l.readOffset(c)
		}
		g.followHandovers()
		l.addChanges("g")
	}
}
