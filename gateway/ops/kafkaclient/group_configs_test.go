//troupe:norace

package kafkaclient

import (
	"reflect"
	"testing"

	"github.com/troupe/troupe/actors/configs"
)

func TestDeadLetterConfigsAreCopiedOnlyWithTheirPrincipal(t *testing.T) {
	const topic, copies, principal = configs.DeadLetterTopic, configs.DeadLetterCopies, configs.DeadLetterPrincipal
	type set = map[string]string
	ofEve, ofNobody := set{topic: "dlq.a", principal: "User:eve"}, set{topic: "dlq.a"}
	for name, c := range map[string]struct {
		wanted, here set
		keepOwn      bool
		want         map[string]set
	}{
		"new":               {ofEve, nil, false, map[string]set{topic: ofEve}},
		"equal":             {ofEve, ofEve, false, map[string]set{}},
		"another topic":     {ofEve, set{topic: "dlq.b", principal: "User:eve"}, false, map[string]set{topic: ofEve}},
		"principal is new":  {ofEve, ofNobody, false, map[string]set{topic: ofEve}},
		"principal is gone": {ofNobody, ofEve, false, map[string]set{topic: ofNobody}},
		"own topic stays":   {ofEve, set{topic: "dlq.b"}, true, map[string]set{}},
		"copies": {set{topic: "dlq.a", principal: "User:eve", copies: "true"}, ofNobody, true,
			map[string]set{copies: {copies: "true", principal: "User:eve"}}},
	} {
		if got := groupConfigChanges(c.wanted, c.here, c.keepOwn); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
