package share

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/queue"
)

// The bytes in this file are those of release 5b429363, unless a test names another. Never change them: see docs/CONTRIBUTING.md.

func TestReleasedRequestKeepsItsBytes(t *testing.T) {
	const released = `{"group":"g","member":"m","worker":true,"principal":{"Type":"User","Name":"ann"},"cancel":1,` +
		`"acks":[{"partition":{"Topic":"AQAAAAAAAAAAAAAAAAAAAA","Partition":2},` +
		`"list":[{"first":3,"last":4,"outcome":2,"delay":5,"reason":"r"}],"reopen":[6]}],` +
		`"leave":true,"id":7,"topics":["AQAAAAAAAAAAAAAAAAAAAA"],"maxRecords":8,"maxBytes":9,"wait":10}`
	want := Request{
		Group: "g", Member: "m", Worker: true, Principal: auth.Principal{Type: "User", Name: "ann"}, Cancel: 1,
		Acks: []Acks{{
			Partition: msg.TopicPartition{Topic: msg.TopicID{1}, Partition: 2},
			List:      []queue.Ack{{First: 3, Last: 4, Outcome: queue.Release, Delay: new(time.Duration(5)), Reason: "r"}},
			Reopen:    []int64{6},
		}},
		Leave: true, ID: 7, Topics: []msg.TopicID{{1}}, MaxRecords: 8, MaxBytes: 9, Wait: 10,
	}
	if got, err := json.Marshal(want); err != nil || string(got) != released {
		t.Errorf("keep the fields, and give new ones omitempty\n got %s, %v\nwant %s", got, err, released)
	}
	var got Request
	if err := json.Unmarshal([]byte(released), &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded: got %+v, %v, want %+v", got, err, want)
	}
}

func TestReleasedResponseKeepsItsBytes(t *testing.T) {
	const (
		failure  = `"error":{"code":42,"name":"INVALID_REQUEST","message":"no","retriable":false}`
		released = `{"acked":[{` + failure + `,"gone":[1]}],"deliveries":[{"partition":{"Topic":"AQAAAAAAAAAAAAAAAAAAAA","Partition":2},` +
			`"ranges":[{"first":3,"last":4,"deliveries":5}],"bytes":7,` + failure + `}],"lock":6}`
		body = "batches"
	)
	invalid := &msg.Error{Kafka: kerr.InvalidRequest, Detail: "no"}
	want := &Response{Lock: 6, Acked: []Acked{{Err: invalid, Gone: []int64{1}}}, Deliveries: []Delivery{{
		Partition: msg.TopicPartition{Topic: msg.TopicID{1}, Partition: 2},
		Ranges:    []queue.Range{{First: 3, Last: 4, Deliveries: 5}}, Batches: [][]byte{[]byte(body)}, Err: invalid,
	}}}
	if head, batches := encodeResponse(want); string(head) != released || string(slices.Concat(batches...)) != body {
		t.Errorf("keep the fields, and give new ones omitempty\n got %s and %s\nwant %s and %s", head, batches, released, body)
	}
	got, err := decodeResponse(&Request{Acks: make([]Acks, 1)}, []byte(released), []byte(body))
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded: got %+v, %v, want %+v", got, err, want)
	}
}

// The bytes are those of release 9afeb794.
func TestReleasedHandoverAndPurgeKeepTheirBytes(t *testing.T) {
	const partition = `{"Topic":"AQAAAAAAAAAAAAAAAAAAAA","Partition":2}`
	const request = `{"yield":[` + partition + `],"acks":[{"partition":` + partition + `,"purge":true}]}`
	id := msg.TopicPartition{Topic: msg.TopicID{1}, Partition: 2}
	want := Request{Yield: []msg.TopicPartition{id}, Acks: []Acks{{Partition: id, Purge: true}}}
	var got Request
	if err := json.Unmarshal([]byte(request), &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded request: got %+v, %v, want %+v", got, err, want)
	}

	const response = `{"acked":[{"purged":3,"misdirected":true}],"lock":0,"yielding":true}`
	if head, _ := encodeResponse(&Response{Yielding: true, Acked: []Acked{{Purged: 3, misdirected: true}}}); string(head) != response {
		t.Errorf("keep the fields, and give new ones omitempty\n got %s\nwant %s", head, response)
	}
}
