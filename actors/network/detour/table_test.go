package detour

import (
	"net"
	"testing"
)

// Two routes to the same server can both be lost for good: each side may keep the connection that the other one closes, and a
// route is not dialed again once its address has been replaced.
func TestDetourIsReplacedOnlyWhileNobodyUsesIt(t *testing.T) {
	var d table
	listen := func() net.Listener {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		return l
	}
	first, second := listen(), listen()
	if !d.replace(2, first) || !d.begin(2, first) {
		t.Fatal("the first detour takes no connection")
	}
	if d.replace(2, second) {
		t.Error("the detour is replaced while the route is being made")
	}
	d.end(2)
	if !d.replace(2, second) || d.address(2) != second.Addr().String() {
		t.Error("an unused detour is not replaced")
	}
	if d.begin(2, first) {
		t.Error("a connection through the previous detour is relayed")
	}
	if !d.begin(2, second) {
		t.Error("a connection through the new detour is not relayed")
	}
	if !d.remove(2) || d.address(2) != "" || d.remove(2) {
		t.Error("the detour is not removed once")
	}
}
