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
var unreleased = []string{"ReadFetches"}

// actorNames has a name of each kind of actor that accepts requests from other nodes.
var actorNames = []string{
	msg.ActivityName, msg.FounderName,
	msg.ControllerName, msg.PartitionName(msg.TopicPartition{Topic: msg.TopicID{1}, Partition: 7}), msg.GroupCoordinator(7),
	msg.TransactionCoordinator(7), msg.ReadersName, msg.KafkaName, msg.MetricsName, msg.LogsName, msg.LinksName,
	msg.TimestampsName, msg.LoadName, msg.CollectorName, msg.DeletionsName,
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

// The bytes are those of release 28375a93. Never change them: see docs/CONTRIBUTING.md.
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

// The bytes are those of release 5b429363. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedCallFramesKeepTheirBytes(t *testing.T) {
	f := callFrame{kind: callAbort, service: Read, epoch: 3, id: 4, millis: 5, size: 6, head: AppendError(nil, msg.NotTakenf("x"))}
	const want = "040200000000000000030000000000000004000000050000000600000003000678"
	if got := hex.EncodeToString(f.encode(0)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The bytes are those of release 5b429363. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedAppendKeepsItsFormat(t *testing.T) {
	head, body := EncodeAppend(&exampleAppend), EncodeAppended(&exampleAppended)
	if got, want := hex.EncodeToString(head), "01000000000000000000000000000000"+"040100020200"; got != want {
		t.Errorf("request: got %s, want %s", got, want)
	}
	if got, want := hex.EncodeToString(body), "06010204"+"0800576e6f"+"0600073f"+"08"+"00000002080a02000000000200000004"; got != want {
		t.Errorf("response: got %s, want %s", got, want)
	}
	if got, err := DecodeAppend(head); err != nil || !reflect.DeepEqual(got, exampleAppend) {
		t.Errorf("got %+v, %v, want %+v", got, err, exampleAppend)
	}
	if got, err := DecodeAppended(body); err != nil || !reflect.DeepEqual(got, exampleAppended) {
		t.Errorf("got %+v, %v, want %+v", got, err, exampleAppended)
	}
	for n := range len(body) {
		if _, err := DecodeAppended(body[:n]); msg.Code(err) != msg.Code(msg.NotAnsweredf("")) {
			t.Errorf("a response of %d bytes: got %v, want an unknown outcome", n, err)
		}
	}
}

// The bytes are those of release 5b429363. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedConditionalAppendKeepsItsBytes(t *testing.T) {
	const released = "00000000000000000000000000000000" + "000002000000" + "02046964"
	want := msg.AppendRecords{Identified: true, Conditional: true, TransactionalID: "id"}
	head := EncodeAppend(&want)
	if got := hex.EncodeToString(head); got != released {
		t.Fatalf("keep the format that the last release reads\n got %s\nwant %s", got, released)
	}
	if got, err := DecodeAppend(head); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded: got %+v, %v, want %+v", got, err, want)
	}
}

// The bytes are those of release 9957b8f6. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedWarningKeepsItsField(t *testing.T) {
	const want = "little memory"
	released := []byte(`{"warning":"little memory","answer":{}}`)
	q, kind := known().forMessage(&msg.DeleteGroup{})
	if err := (&pendingRequest{request: q, codec: kind}).setAnswer(released); err != nil || q.Slot().Warning != want {
		t.Errorf("decoded: got %q, %v, want %q", q.Slot().Warning, err, want)
	}
	holds(t, "answer", released, kind.encodeReply(q, nil))
}
