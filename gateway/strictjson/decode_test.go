//troupe:norace

package strictjson

import (
	"fmt"
	"testing"
)

// gateway/http/input tests the other rules and all errors, and gateway/nats/payload tests Unmarshal.
func TestEveryUnknownMemberIsAnErrorWithoutWarnings(t *testing.T) {
	for _, c := range []struct {
		rules      Rules
		text, want string
	}{
		{Rules{}, `{"value":"a","note":1}`, "unknown member note"},
		{Rules{}, `{"Value":"a"}`, "<nil>"},
		{Rules{ExactCase: true}, `{"Value":"a"}`, "unknown member Value: did you mean value?"},
		{Rules{ExactCase: true}, `{"value":"a"}`, "<nil>"},
	} {
		var v struct {
			Value string `json:"value"`
		}
		if got := fmt.Sprint(c.rules.Decode([]byte(c.text), &v)); got != c.want {
			t.Errorf("%s: got the error %s, want %s", c.text, got, c.want)
		}
	}
}
