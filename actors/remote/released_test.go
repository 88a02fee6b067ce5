package remote

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"flag"
	"os"
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

var release = flag.String("release", "", "record a request of each type, as release `COMMIT`")

// unreleased are the requests that no release knows yet. Empty it when you record a release.
var unreleased = []string{"SurveyPartition", "ReadThroughput", "AlterLink", "AskLink", "AdvanceLogStart", "LoadShares", "SaveShares",
	"DescribeShares", "FindKey"}

// actorNames has a name of each kind of actor that accepts requests from other nodes.
var actorNames = []string{
	msg.ControllerName, msg.PartitionName(msg.TopicPartition{Topic: msg.TopicID{1}, Partition: 7}), msg.GroupCoordinator(7),
	msg.TransactionCoordinator(7), msg.ReadersName, msg.SchemasName, msg.KafkaName, msg.MetricsName, msg.LogsName, msg.LinksName,
}

func TestReleasedRequestsAreAllRecorded(t *testing.T) {
	if *release != "" {
		recordRequests(t, "testdata/requests-"+*release+".jsonl")
	}
	all := readRecorded(t)
	for _, k := range codecs() {
		isRecorded := slices.ContainsFunc(all, func(r recorded) bool { return r.Name == k.name && r.Version == k.version })
		if !isRecorded && !slices.Contains(unreleased, k.name) {
			t.Errorf("%s, version %d: got no record, want one. The last release answers it with UNSUPPORTED_VERSION: handle that, or send "+
				"it only at a new feature level. Then list it in unreleased", k.name, k.version)
		}
		if isRecorded && slices.Contains(unreleased, k.name) {
			t.Errorf("%s is recorded: remove it from unreleased", k.name)
		}
	}
}

// recordRequests writes each request and its answer, with a value in every field.
func recordRequests(t *testing.T, path string) {
	var text bytes.Buffer
	for _, k := range codecs() {
		q := k.newRequest()
		(&filler{}).fill(reflect.ValueOf(q).Elem())
		r := recorded{Name: k.name, Version: k.version}
		r.Actors = slices.DeleteFunc(slices.Clone(actorNames), func(actor string) bool { return !k.accepts(actor) })
		body, err := k.encode(q)
		if err != nil {
			t.Fatal(err)
		}
		if !json.Valid(body) {
			r.Body = hex.EncodeToString(body)
			q.Slot().Attempt, q.Slot().AttemptEpoch = "", 0 // only JSON has them
		}
		r.Question = marshal(t, q)
		(&filler{n: 1000, answer: true}).fill(reflect.ValueOf(q).Elem())
		r.Answer = marshal(t, k.encodeReply(q, nil))
		text.Write(append(marshal(t, r), '\n'))
	}
	if err := os.WriteFile(path, text.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

func marshal(t *testing.T, v any) []byte {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// The bytes are those of release 28375a93. Never change them: see docs/compatibility.md.
func TestReleasedFramesKeepTheirBytes(t *testing.T) {
	for released, want := range map[string]frame{
		"010100000000000000030000000000000004056163746f72044e616d65057b7d": {
			kind: frameRequest, epoch: 3, id: 4, actor: "actor", name: "Name", version: 5, body: []byte("{}"),
		},
		"0102000000000000000300000000000000047b7d": {kind: frameAnswer, epoch: 3, id: 4, body: []byte("{}")},
	} {
		data := want.encode()
		if got := hex.EncodeToString(data); got != released {
			t.Errorf("keep the format that the last release reads\n got %s\nwant %s", got, released)
		} else if got, err := decodeFrame(data); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("decoded: got %+v, %v, want %+v", got, err, want)
		}
	}
	if got, want := subject(2), "troupe.actor.2."; got != want {
		t.Errorf("subject of frames on the bus: got %q, want %q", got, want)
	}
}

func TestReleasedErrorAnswerKeepsItsFields(t *testing.T) {
	released, want := []byte(`{"fault":{"code":41,"detail":"ask node 2"}}`), msg.Errorf(kerr.NotController, "ask node 2")
	q, kind := known().forMessage(&msg.DeleteGroup{})
	holds(t, "answer", released, kind.encodeReply(q, want))
	if got := (&pendingRequest{request: q, codec: kind}).setAnswer(released); !reflect.DeepEqual(got, error(want)) {
		t.Errorf("decoded: got %v, want %v", got, want)
	}
}
