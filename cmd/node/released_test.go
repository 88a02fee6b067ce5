package node

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
)

// The bytes are those of release 9957b8f6. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedListenersKeepTheirBytes(t *testing.T) {
	const released = `{"node":1,"incarnation":"i","listeners":{"nats":"a:1","websocket":"a:2"},"wanted":[2]}`
	want := listenersNews{Node: 1, Incarnation: "i", Listeners: model.Listeners{NATS: "a:1", WebSocket: "a:2"}, Wanted: []msg.NodeID{2}}
	if got, err := json.Marshal(want); err != nil || string(got) != released {
		t.Errorf("keep the fields, and give new ones omitempty\n got %s, %v\nwant %s", got, err, released)
	}
	var got listenersNews
	if err := json.Unmarshal([]byte(released), &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded: got %+v, %v, want %+v", got, err, want)
	}
}

// The bytes are those of release 9957b8f6. Never change them: see docs/CONTRIBUTING.md.
// A field that is no longer read would let a restored cluster be more open than its original.
func TestReleasedAccessOfARestorePointIsRead(t *testing.T) {
	const released = `{"kafka":[{"name":"n","bind":"a:1","protocol":"SASL_SSL"}],"tls":true,"peerTLS":"require","httpTLS":"require",` +
		`"natsLogin":"on","adminAnywhere":true,"anonymousRecovery":true,"static":{"super.users":"User:ann"}}`
	want := recordedAccess{
		Kafka: []recordedListener{{"n", "a:1", auth.SASLSSL}}, TLS: true, PeerTLS: PeerTLSRequire, HTTPTLS: HTTPTLSRequire,
		NATSLogin: LoginRequired, AdminAnywhere: true, AnonymousRecovery: true, Static: map[string]string{"super.users": "User:ann"},
	}
	var got recordedAccess
	if err := json.Unmarshal([]byte(released), &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}
