package fetch

import (
	"encoding/hex"
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/auth"
)

// The bytes are those of release 5b429363. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedHeadsKeepTheirBytes(t *testing.T) {
	client := &auth.Client{Principal: ann.Principal, Address: netip.MustParseAddr("10.0.0.1")}
	request, response := encodeRequest(client, &exampleRequest), encodeResponse(&exampleResult)
	want := "02000000000000000000000000000000" + "00000003" + "010100" + "0000000000000004" + "000000050000000600000007" + "01"
	if want += hex.EncodeToString([]byte("t\x00\x0010.0.0.1\x00User:ann")); hex.EncodeToString(request) != want {
		t.Errorf("request: got %x, want %s", request, want)
	}
	want = fmt.Sprintf("%016x%016x%016x%016x%016x%016x%016x%08x01%04x%x", 1, 2, 3, 4, 5, 6, 7, 8, 89, ErrNoMemory.Detail)
	if hex.EncodeToString(response) != want {
		t.Errorf("response: got %x, want %s", response, want)
	}
	if c, q, err := decodeRequest(request); err != nil || *c != *client || !reflect.DeepEqual(q, exampleRequest) {
		t.Errorf("decoded: got %+v, %+v and %v, want %+v and %+v", c, q, err, client, exampleRequest)
	}
	if got := decodeResponse(response, topicID); !reflect.DeepEqual(got, exampleResult) {
		t.Errorf("decoded: got %+v, want %+v", got, exampleResult)
	}
}

// The bytes are those of release 9957b8f6. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedRequestWithGroupsKeepsItsBytes(t *testing.T) {
	const released = "t\x00\x0010.0.0.1|7:a,b\x00User:ann"
	want := &auth.Client{Principal: ann.Principal, Address: netip.MustParseAddr("10.0.0.1"), Groups: auth.DecodeGroups("7:a,b")}
	request := encodeRequest(want, &exampleRequest)
	if !strings.HasSuffix(string(request), released) {
		t.Errorf("got %q, want it to end with %q", request, released)
	}
	if got, _, err := decodeRequest(request); err != nil || *got != *want {
		t.Errorf("decoded: got %+v, %v, want %+v", got, err, want)
	}
}
