//troupe:norace

package spelling

import "testing"

func TestHeadersOfApplicationsAskForNoOption(t *testing.T) {
	for name, want := range map[string]Option{
		"Troupe-key": Key, "troupe-key": Key, "Troupe-Kye": Key, "nats-msg-id": MessageID, "Nats-Expected-Last-Sequence": Condition,
		"troupe_partition": None, "troupe.key": None, "nats_msg_id": None, "troupe-keys": None, "Nats-Sequence": None,
	} {
		if got := OfHeader(name); got != want {
			t.Errorf("%s: got option %d, want %d", name, got, want)
		}
	}
}
