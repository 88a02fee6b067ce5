//troupe:norace

package private

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
)

func TestVersionThatLacksAFieldGetsNoServer(t *testing.T) {
	if missing != nil {
		t.Fatalf("the pinned version: got the missing fields %v, want none", missing)
	}
	type counts struct{ before, sent int64 }
	type peer struct {
		name string
		counts
	}
	owner := reflect.TypeFor[*peer]()
	if got := *typed[int64](owner, "counts.sent").Of(&peer{"a", counts{1, 2}}); got != 2 {
		t.Errorf("got the nested field %d, want 2", got)
	}
	for _, path := range []string{"gone", "gone.sent", "name", "name.sent", "sent"} {
		typed[int64](typed[int64](owner, path).of, "below")
		_, err := NewServer(&server.Options{})
		if want := "(peer." + path + "): build with"; !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got the error %v, want %q", err, want)
		}
		missing = nil
	}
}
