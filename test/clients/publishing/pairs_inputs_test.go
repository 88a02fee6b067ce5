//go:build e2e

package publishing

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/nats/protocol"
)

// inputs has the options of a way to publish, each with the headers, fields, functions or flags that ask for it.
type inputs map[option]string

// noOption is for the inputs that change neither the record, nor where or when it is stored, and for conversions of keys and values.
const noOption option = ""

func (in inputs) options() []option {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(in)), func(o option) bool { return o == noOption })
}

var (
	kafkaInputs = inputs{
		withKey: "", withPartition: "", withTimestamp: "", withHeader: "", withTombstone: "", transactional: "", withLeaderAcks: "",
		compressed: "", withDelay: "troupe-delay-ms", withDueTime: "troupe-deliver-at", ifEndOffset: "End-Offset",
		ifKeyOffset: "Key-Offset", ifKeyAbsent: "Key-Absent", noOption: "troupe-retry-of",
	}
	natsInputs = inputs{
		withKey: "Troupe-Key", withSecondKey: "Troupe-Key-Base64", withPartition: "", withTimestamp: "Troupe-Timestamp",
		withHeader: "Troupe-Header-Base64", withTombstone: "Troupe-Null", withID: "", withDelay: "Troupe-Delay-Ms",
		withDueTime: "Troupe-Deliver-At", ifEndOffset: "", ifKeyOffset: "", ifKeyAbsent: "", transactional: "Troupe-Transactional-Id",
		withSequence: "Troupe-Producer-Id Troupe-Producer-Epoch Troupe-Sequence", asBatch: "Troupe-Batch", withLeaderAcks: "Troupe-Acks",
		noOption: "Troupe-Timeout-Ms Troupe-Mark Nats-Expected-Stream",
	}
	eventInputs = inputs{
		withKey: "key", withPartition: "partition", withTombstone: "", withID: "identified", withDelay: "delay_ms",
		withDueTime: "deliver_at", ifEndOffset: "ifEndOffset", ifKeyOffset: "ifKeyOffset", ifKeyAbsent: "ifKeyAbsent",
		noOption: "bytesWithLength keyEncoding",
	}
	recordInputs = inputs{
		withKey: "key", withPartition: "partition", withTimestamp: "timestamp time", withHeader: "headers header_list",
		withTombstone: "value", withID: "", withDelay: "delay_ms", withDueTime: "deliver_at", ifEndOffset: "", ifKeyOffset: "",
		ifKeyAbsent: "", noOption: "key_encoding value_encoding records events key_schema key_schema_id value_schema value_schema_id",
	}
	sdkInputs = inputs{
		withKey: "Key", withPartition: "Partition PartitionBy In", withTimestamp: "Time", withHeader: "Headers", withTombstone: "Value",
		withDelay: "Delay", withDueTime: "DeliverAt", ifEndOffset: "EndOffsetIs", ifKeyOffset: "KeyOffsetIs", ifKeyAbsent: "KeyAbsent",
		transactional: "", withLeaderAcks: "WithAcks", compressed: "Compress",
		noOption: "Topic Offset Linger BatchBytes Buffer DeliveryTimeout ExistingTopicsOnly",
	}
	commandInputs = inputs{
		withKey: "key", withSecondKey: "key-separator", withPartition: "partition", withHeader: "header", withTombstone: "null",
		withDelay: "delay", withDueTime: "deliver-at", ifEndOffset: "if-end-offset", ifKeyOffset: "if-key-offset",
		ifKeyAbsent: "if-key-absent", asFile: "whole", withLeaderAcks: "acks", compressed: "compression", noOption: "max-batch-bytes",
	}
	commandJSONInputs = inputs{
		withKey: "", withPartition: "keep-partition", withTimestamp: "", withHeader: "", withTombstone: "", withDelay: "", withDueTime: "",
		ifEndOffset: "", ifKeyOffset: "", ifKeyAbsent: "", withLeaderAcks: "", compressed: "", noOption: "input-format",
	}
)

// The inputs are taken from the sources, so that a new one fails here until it takes part in the test of pairs.
func TestEveryInputOfAPublishIsTestedInPairs(t *testing.T) {
	const all, header = `(?s).+`, `= "((?i:troupe|nats)-[\w-]+\w)"`
	const flag = `VarP?\([^,]+, "([\w-]+)"`
	for _, c := range []struct {
		known inputs
		// name matches the inputs in those parts of the files that match part.
		files, part, name string
	}{
		{kafkaInputs, "gateway/due/*.go", all, header},
		{kafkaInputs, "actors/msg/conditions.go", all, `conditionPrefix \+ "([\w-]+)"`},
		{natsInputs, "gateway/nats/protocol/*.go", all, header},
		{eventInputs, "gateway/http/rest/parameters.go", `(?s)"POST /topics/.*?"GET `, `Name: "(\w+)"|(?:, |\t|\{)(identified|[a-z]+[A-Z]\w+)`},
		{recordInputs, "gateway/http/rest/*.go", `(?s)type (produceRequest|newRecord|newEvent) struct.*?\n}`, `json:"(\w+)`},
		{sdkInputs, "gateway/client/message.go", `(?s)type Message struct.*?\n}`, `\n\t([A-Z]\w*)`},
		{sdkInputs, "gateway/client/*.go", `\nfunc .*`, ` ([A-Z]\w*)\(.*\) (?:PublisherOption|Condition) {`},
		{commandInputs, "cmd/troupe/produce/[^j]*.go", all, flag},
		{commandJSONInputs, "cmd/troupe/produce/j*.go", all, flag},
	} {
		known := strings.Fields(strings.Join(slices.Collect(maps.Values(c.known)), " "))
		parts := regexp.MustCompile(c.part).FindAllString(readSources(t, c.files), -1)
		found := regexp.MustCompile(c.name).FindAllStringSubmatch(strings.Join(parts, ""), -1)
		if len(found) == 0 {
			t.Errorf("%s: got no match for %s, want the inputs of a publish", c.files, c.name)
		}
		for _, match := range found {
			if name := strings.Join(match[1:], ""); !slices.Contains(known, name) && !protocol.Informational(name) {
				t.Errorf("%s: got the new input %s, want it in this file, with an option that its sendFunc sends", c.files, name)
			}
		}
	}
}

func readSources(t *testing.T, pattern string) string {
	files, err := filepath.Glob(filepath.Join("../../..", pattern))
	succeed(t, err)
	var all []byte
	for _, file := range slices.DeleteFunc(files, func(file string) bool { return strings.HasSuffix(file, "_test.go") }) {
		text, err := os.ReadFile(file)
		succeed(t, err)
		all = append(all, text...)
	}
	return string(all)
}
