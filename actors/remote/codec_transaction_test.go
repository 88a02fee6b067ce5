package remote

import (
	"encoding/json"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

// Every transaction sends these requests to several nodes.
func TestRequestsOfEachTransactionAreShort(t *testing.T) {
	known := newRegistry(codecs())
	for _, q := range []request{
		&msg.WriteMarkers{Markers: []msg.Marker{{ProducerID: 123_456, Epoch: 17, Version: msg.TransactionV2, Commit: true,
			CoordinatorEpoch: 12}}},
		&msg.AddToTransaction{Producer: msg.Producer{TransactionalID: "transfers-1", ID: 123_456, Epoch: 17}, Version: msg.TransactionV2,
			Partitions: []msg.TransactionPartitionID{{Name: "accounts", TopicPartition: msg.TopicPartition{Partition: 7}}}},
	} {
		_, kind := known.forMessage(q)
		short, err := kind.encode(q)
		if err != nil {
			t.Fatal(err)
		}
		if plain, _ := json.Marshal(q); 3*len(short) > len(plain) {
			t.Errorf("%s takes %d bytes, and %d in JSON; want at most a third", kind.name, len(short), len(plain))
		}
	}
}

func TestCutTransactionRequestsAreRejected(t *testing.T) {
	known := newRegistry(codecs())
	for _, q := range []request{
		&msg.WriteMarkers{Markers: []msg.Marker{{ProducerID: 5, Epoch: 1}, {ProducerID: 500}}},
		&msg.AddToTransaction{Producer: msg.Producer{TransactionalID: "x"},
			Partitions: []msg.TransactionPartitionID{{Name: "t"}, {Name: "u"}}},
	} {
		_, kind := known.forMessage(q)
		whole, err := kind.encode(q)
		if err != nil {
			t.Fatal(err)
		}
		for n := range whole {
			if kind.decode(whole[:n], kind.newRequest()) == nil {
				t.Errorf("%s: got %d of %d bytes accepted, want an error", kind.name, n, len(whole))
			}
		}
		// A later release may append fields.
		if err := kind.decode(append(whole, 1, 2, 3), kind.newRequest()); err != nil {
			t.Errorf("%s: with more fields: %v", kind.name, err)
		}
	}
}
