package storage

import (
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

func TestLargeBatchIsReadInSeveralPages(t *testing.T) {
	large := record.Record{Key: []byte("k"), Value: make([]byte, 1000)}
	batch := record.Build([]record.Record{large, large, large}, time.Unix(1, 0))
	for from, want := range map[int64]struct {
		records int
		next    int64
		more    bool
	}{0: {2, 2, true}, 2: {1, 3, false}} {
		p, err := newPage(Position{Offset: from}, fetched{batch, 3, 3}, 2000)
		if err != nil || len(p.Records) != want.records || p.Next.Offset != want.next || p.More != want.more {
			t.Errorf("from %d: got %d records, next %d, more %v, error %v; want %+v",
				from, len(p.Records), p.Next.Offset, p.More, err, want)
		}
	}
}

func TestPageKeepsOnlyTheWriteIDHeader(t *testing.T) {
	headers := []record.Header{{Key: "other"}, {Key: WriteIDHeader, Value: []byte("mine")}}
	batch := record.Build([]record.Record{{Headers: headers}}, time.UnixMilli(1))
	page, err := newPage(Position{}, fetched{batch, 1, 1}, decodedBytes)
	if err != nil || len(page.Records) != 1 || len(page.Records[0].Headers) != 1 || string(page.Records[0].Headers[0].Value) != "mine" {
		t.Errorf("got %+v, %v, want a record with the header %v", page.Records, err, headers[1])
	}
}

// leaderless knows no leader of any partition.
type leaderless struct{ msg.Directory }

func (leaderless) Leadership(msg.TopicPartition) (msg.Leadership, bool) {
	return msg.Leadership{Leader: msg.NoNode}, false
}

// Another node may have created the topic, and only the controller knows.
func TestStoppingNodeDoesNotCallTheRegistryEmpty(t *testing.T) {
	now := clock.System()
	controller := admin.New(admin.Options{Directory: leaderless{}, Image: metadatatest.New(t).Image, Clock: now})
	b := broker.New(broker.Options{Node: 1, Image: metadatatest.New(t).Image, Directory: leaderless{}, Admin: controller, Clock: now,
		Random: rand.Reader, Configs: validate.NewConfigs(1, nil), System: actors.NewSystem(actors.Options{Clock: now})})
	controller.Stop()
	log := &Log{Broker: func() *broker.Broker { return b }, Image: metadatatest.New(t).Image, Clock: now}
	if page, err := log.Read(t.Context(), Position{}); !errors.Is(err, kerr.NotController) {
		t.Errorf("got %+v, %v, want %v", page, err, kerr.NotController)
	}
}
