package consume

import (
	"net/netip"
	"testing"

	"github.com/troupe/troupe/gateway/auth"
)

// The bytes are those of release 9957b8f6. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedFetchHeaderKeepsItsBytes(t *testing.T) {
	const released = "NATS/1.0\r\nTroupe-Client: VXNlcjphbm4= 10.0.0.1 7:a,b\r\n\r\n"
	want := &auth.Client{Principal: auth.User("ann"), Address: netip.MustParseAddr("10.0.0.1"), Groups: auth.DecodeGroups("7:a,b")}
	if got := string(FetchHeader(want)); got != released {
		t.Errorf("keep the format that the last release reads\n got %q\nwant %q", got, released)
	}
	if got := clientOf([]byte(released)); got == nil || *got != *want {
		t.Errorf("decoded: got %+v, want %+v", got, want)
	}
}
