package bootstrap

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// The bytes are those of release 28375a93. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedExchangeKeepsItsBytes(t *testing.T) {
	for released, want := range map[string]any{
		`{"what":"cluster"}`: &Request{What: ClusterRequest},
		`{"what":"join"}`:    &Request{What: JoinRequest},
		`{"what":"here"}`:    &Request{What: AddressReport},
		`{"node":1,"directory":"d","seeds":["a:1"],"foundingSecret":"f"}`: &Answer{
			Node: 1, Directory: "d", Seeds: []string{"a:1"}, FoundingSecret: "f",
		},
		`{"node":1,"directory":"d","cluster":"c","secret":"s","founders":[{"node":2,"directory":"e","raftId":3}],` +
			`"peers":{"4":{"host":"h","port":5}},"raftId":6,"removed":true}`: &Answer{
			Node: 1, Directory: "d", Cluster: "c", Secret: "s", Founders: []metadata.Replica{{Node: 2, Directory: "e", RaftID: 3}},
			Peers: map[msg.NodeID]msg.Endpoint{4: {Host: "h", Port: 5}}, RaftID: 6, Removed: true,
		},
		`{"node":0,"directory":"","replaced":true,"error":"e"}`: &Answer{Replaced: true, Error: "e"},
	} {
		if got, err := json.Marshal(want); err != nil || string(got) != released {
			t.Errorf("keep the fields, and give new ones omitempty\n got %s, %v\nwant %s", got, err, released)
		}
		got := reflect.New(reflect.TypeOf(want).Elem()).Interface()
		if err := json.Unmarshal([]byte(released), got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("decoding %s: got %+v, %v, want %+v", released, got, err, want)
		}
	}
}
