package main

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

func TestWatchForTransactionsOnlyListsTheEndsOfAnIdleTopic(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.fill("idle", 2, 0)
	sent := &sentRequests{key: kmsg.ListOffsets}
	cl, err := client.Connect(test.ctx, "kafka://"+test.env["TROUPE_BOOTSTRAP"], clientinternal.WithFranzObserver(nil, sent))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	w := transactionWatch{topic: "idle", stable: map[int32]int64{}}
	w.findHeld(test.ctx, cl)
	sent.count.Store(0)
	if held, got := w.findHeld(test.ctx, cl), sent.count.Load(); len(held) != 0 || got != 1 {
		t.Errorf("got the held partitions %v after %d requests for offsets, want none after 1", held, got)
	}

	w = transactionWatch{topic: "orders", stable: map[int32]int64{}}
	w.findHeld(test.ctx, cl)
	test.begin("mover")
	for range 2 {
		if held := w.findHeld(test.ctx, cl); len(held) != 1 {
			t.Errorf("got the held partitions %v, want that of a transaction that began after the first check", held)
		}
	}
}
