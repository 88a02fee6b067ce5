package kafka

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// bodyOf returns what follows the client id in a request's frame.
func bodyOf(req kmsg.Request) []byte {
	if req.IsFlexible() {
		return req.AppendTo([]byte{0})
	}
	return req.AppendTo(nil)
}

func measureRequest(req kmsg.Request) (int, error) {
	return apis[req.Key()].measure(req.GetVersion(), bodyOf(req))
}

// fillRandomly sets all fields below v, tagged ones too.
func fillRandomly(v reflect.Value, random *rand.Rand) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(strings.Repeat("s", random.IntN(200)))
	case reflect.Pointer:
		if random.IntN(3) > 0 {
			v.Set(reflect.New(v.Type().Elem()))
			fillRandomly(v.Elem(), random)
		}
	case reflect.Slice:
		n := 1 + random.IntN(3)
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			fillRandomly(v.Index(i), random)
		}
	case reflect.Struct:
		if tags, ok := v.Addr().Interface().(*kmsg.Tags); ok {
			tags.Set(99, []byte("unknown"))
			return
		}
		for i := range v.NumField() {
			fillRandomly(v.Field(i), random)
		}
	case reflect.Uint8:
		v.SetUint(random.Uint64())
	default:
		changeValue(v)
	}
}

func TestScannerEndsWhereEachRequestEnds(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, a := range registeredAPIs() {
		for version := a.min; version <= a.max; version++ {
			for range 5 {
				req := kmsg.RequestForKey(a.key)
				fillRandomly(reflect.ValueOf(req).Elem(), random)
				req.SetVersion(version)
				w := scanner{rest: append(req.AppendTo(nil), "end"...), flexible: req.IsFlexible()}
				if w.scan(a.layouts[version]().body, 0); string(w.rest) != "end" {
					t.Fatalf("%s, version %d: got invalid %v with %d bytes left, want 3 bytes", a.name, version, w.invalid, len(w.rest))
				}
			}
		}
	}
}

func TestDecodingAllocatesNoMoreThanWasMeasured(t *testing.T) {
	const size = 32 << 10
	for _, a := range registeredAPIs() {
		for _, version := range []int16{a.min, (a.min + a.max) / 2, a.max} {
			for at := range 20 { // an array length near the start
				body := bytes.Repeat([]byte{byte(at % 2)}, size)
				if a.layouts[version]().flexible {
					body[0] = 0
					binary.PutUvarint(body[at+1:], size/30)
				} else {
					binary.BigEndian.PutUint32(body[at:], size/30)
				}
				memory, err := a.measure(version, body)
				if err != nil {
					continue
				}
				before := totalAllocated()
				_, _ = a.decode(version, body)
				if took := totalAllocated() - before; took > uint64(memory)+64<<10 {
					t.Fatalf("%s, version %d: decoding allocates %d bytes, want at most the %d measured", a.name, version, took, memory)
				}
			}
		}
	}
}

func TestRequestsBeyondALimitAreRejectedBeforeTheyAreDecoded(t *testing.T) {
	tagged := make([]kmsg.MetadataRequestTopic, maxTags+1)
	for i := range tagged {
		tagged[i].UnknownTags.Set(0, nil)
	}
	longName := kmsg.DeleteRecordsRequestTopic{Topic: strings.Repeat("t", 32_000),
		Partitions: make([]kmsg.DeleteRecordsRequestTopicPartition, 2000)}
	for want, req := range map[string]kmsg.Request{
		"at most 500000":       &kmsg.DescribeGroupsRequest{Version: 5, Groups: make([]string, maxElements+1)},
		"at most 1000":         &kmsg.JoinGroupRequest{Version: 5, Protocols: make([]kmsg.JoinGroupRequestProtocol, maxJoinProtocols+1)},
		"10000 tagged fields":  &kmsg.MetadataRequest{Version: 9, Topics: tagged},
		"32 MiB when repeated": &kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{longName}},
	} {
		if _, err := measureRequest(req); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%T: got %v, want an error with %q", req, err, want)
		}
	}
	claimed := binary.BigEndian.AppendUint32(nil, 400_000)
	if _, err := apis[kmsg.Metadata].measure(1, append(claimed, make([]byte, 400_000)...)); err == nil {
		t.Error("an array with fewer elements than it claims: got no error")
	}
}
