package main

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/ops/explain"
	"github.com/troupe/troupe/test/long"
)

// fill creates a topic with these numbers of records in its partitions.
func (test *txnTest) fill(topic string, counts ...int) {
	test.Helper()
	nodetest.Fill(test.T, test.env["TROUPE_BOOTSTRAP"], topic, counts...)
}

func emptyRecords(topic string, partition, n int) (records []*kgo.Record) {
	for range n {
		records = append(records, &kgo.Record{Topic: topic, Partition: int32(partition)})
	}
	return records
}

// member joins a group with a client of that name, which commits nothing by itself, and reads n records.
func (test *txnTest) member(group, topic string, n int, opts ...kgo.Opt) *kgo.Client {
	test.Helper()
	cl := test.connect(append(opts, kgo.ConsumerGroup(group), kgo.ClientID(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
		kgo.FetchMaxWait(500*time.Millisecond))...)
	for ; n > 0; n -= cl.PollRecords(test.ctx, n).NumRecords() {
		if test.ctx.Err() != nil {
			test.Fatalf("group %s: %d records did not come", group, n)
		}
	}
	return cl
}

// commit commits an offset of partition 0 as a member.
func (test *txnTest) commit(cl *kgo.Client, topic string, offset int64) {
	test.Helper()
	if err := cl.CommitRecords(test.ctx, &kgo.Record{Topic: topic, Offset: offset - 1, LeaderEpoch: -1}); err != nil {
		test.Fatal(err)
	}
}

// awaitVerdict asks why a group lags until the reason is the wanted one. Before each attempt it calls step, unless that is nil.
func (test *txnTest) awaitVerdict(group, want string, step func()) (story explain.GroupStory) {
	test.Helper()
	for {
		if step != nil {
			step()
		}
		story = explain.GroupStory{}
		out := runShell(test.T, test.env, "", "group", "why", group, "--json")
		if json.Unmarshal([]byte(out), &story) == nil && story.Verdict.Reason == want {
			return story
		}
		select {
		case <-test.ctx.Done():
			test.Fatalf("group %s: got\n%s\nwant the verdict %q", group, out, want)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func TestWhyNamesTheTransactionThatAGroupWaitsFor(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	timeout := kgo.TransactionTimeout(10 * time.Minute)
	if err := test.connect().ProduceSync(test.ctx, emptyRecords("orders", 0, 2)...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	mover := test.connect(kgo.TransactionalID("the mover"), timeout)
	if err := mover.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := mover.ProduceSync(test.ctx, emptyRecords("orders", 0, 3)...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	producer, _, err := mover.ProducerID(test.ctx)
	if err != nil {
		t.Fatal(err)
	}
	test.member("careful", "orders", 2, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	test.member("hasty", "orders", 5)

	story := test.awaitVerdict("careful", "open transaction", nil)
	if b := story.Verdict.Transaction; b.ID != "the mover" || b.ProducerID != producer || b.Hanging || story.Partitions[0].LastStable != 2 {
		t.Errorf("got %+v in %+v, want the mover, producer %d, at offset 2", *b, story.Partitions, producer)
	}
	test.want("", "group why careful", "verdict: group careful waits for the transaction the mover", "`troupe txn why 'the mover'`")
	test.awaitVerdict("hasty", "not committing", nil) // it has read past the last stable offset

	if _, err := test.admin.DeleteTopics(test.ctx, msg.TransactionsTopic); err != nil {
		t.Fatal(err)
	}
	test.want("", "group why careful", "verdict: group careful waits for a hanging transaction",
		fmt.Sprintf("`troupe txn abort --partition orders:0 --producer-id %d`", producer))
}

func TestWhyFindsTheHangingTransactionThatHasOffsetsOfAGroup(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.fill("in", 3, 9)
	producer := test.begin("mover")
	got, err := (&kmsg.TxnOffsetCommitRequest{TransactionalID: "mover", Group: "g", ProducerID: producer, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "in", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1}}}},
	}).RequestWith(test.ctx, test.connect())
	if err != nil || got.Topics[0].Partitions[0].ErrorCode != 0 {
		t.Fatalf("committing an offset: %+v, %v", got, err)
	}
	member := test.member("g", "in", 0)
	// The member waits for both partitions, and the one without a pending offset has more lag.
	if b := test.awaitVerdict("g", "commit pending", nil).Verdict.Transaction; b.ID != "mover" || b.Hanging {
		t.Errorf("got %+v, want the open transaction of mover", *b)
	}

	if _, err := test.admin.DeleteTopics(test.ctx, msg.TransactionsTopic); err != nil {
		t.Fatal(err)
	}
	b := test.awaitVerdict("g", "commit pending", nil).Verdict.Transaction
	abort := fmt.Sprintf("txn abort --partition %s --producer-id %d", b.HangsIn, producer)
	test.want("", "group why g", "in a hanging transaction", "`troupe "+abort+"`")
	test.want("", abort+" --yes", "aborted the transaction")
	if n := member.PollRecords(test.ctx, 1).NumRecords(); n != 1 {
		t.Errorf("after the abort the member got %d records, want 1", n)
	}
}

// The rates follow from counts: commits are at least a millisecond apart, and within the test's minute.
var memberCauses = map[string]func(test *txnTest, name string){
	"catching up": func(test *txnTest, name string) {
		test.fill(name, 8000)
		cl, offset := test.member(name, name, 1), int64(0)
		test.commit(cl, name, offset)
		test.awaitVerdict(name, "catching up", func() { offset++; test.commit(cl, name, offset) })
	},
	"keeping up": func(test *txnTest, name string) {
		test.fill(name, 1000)
		cl := test.member(name, name, 1000)
		test.commit(cl, name, 0)
		test.awaitVerdict(name, "keeping up", func() { test.commit(cl, name, 990) })
	},
	"too slow": func(test *txnTest, name string) {
		test.fill(name, 100)
		cl, offset := test.member(name, name, 1), int64(0)
		ctx, stop := context.WithCancel(test.ctx)
		defer stop()
		go func() {
			for cl.ProduceSync(ctx, emptyRecords(name, 0, 100)...).FirstErr() == nil {
				time.Sleep(100 * time.Millisecond)
			}
		}()
		v := test.awaitVerdict(name, "too slow", func() { offset++; test.commit(cl, name, offset) }).Verdict
		if !v.Problem {
			test.Errorf("got %+v, want a problem", *v)
		}
	},
	"busy": func(test *txnTest, name string) {
		test.fill(name, 8000, 5)
		cl, offset := test.member(name, name, 1), int64(0)
		test.commit(cl, name, offset)
		for reason := ""; reason != "busy"; { // the partition without a commit does not decide the verdict
			reason = test.awaitVerdict(name, "catching up", func() { offset++; test.commit(cl, name, offset) }).Partitions[1].Reason
		}
	},
	"began at the end": func(test *txnTest, name string) {
		test.fill(name, 50)
		test.member(name, name, 0, kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
		for test.awaitVerdict(name, "not committing", nil).Verdict.Problem { // it is one until the member's fetch is known
			if test.ctx.Err() != nil {
				test.Fatal("got a problem, want none")
			}
		}
	},
	"no rate without members": func(test *txnTest, name string) {
		test.fill(name, 10)
		cl := test.member(name, name, 5)
		offset := int64(0)
		for story := (explain.GroupStory{}); len(story.Partitions) == 0 || story.Partitions[0].CommittedRate <= 0; {
			offset = min(offset+1, 9)
			test.commit(cl, name, offset)
			if out := runShell(test.T, test.env, "", "group", "why", name, "--json"); json.Unmarshal([]byte(out), &story) != nil {
				test.Fatalf("got %s, want JSON", out)
			}
		}
		cl.LeaveGroup()
		if story := test.awaitVerdict(name, "no owner", nil); story.Verdict.CommittedRate != -1 || story.Partitions[0].CommittedRate != -1 {
			test.Errorf("got %+v and %+v, want the rate -1 in both", *story.Verdict, story.Partitions)
		}
	},
	"commit pending": func(test *txnTest, name string) {
		test.fill(name, 3)
		member, generation := test.member(name, name, 3).GroupMetadata()
		cl := test.connect(kgo.TransactionalID("copier"), kgo.TransactionTimeout(10*time.Minute))
		id, epoch, err := cl.ProducerID(test.ctx)
		if err != nil {
			test.Fatal(err)
		}
		commit := &kmsg.TxnOffsetCommitRequest{TransactionalID: "copier", Group: name, ProducerID: id, ProducerEpoch: epoch,
			MemberID: member, Generation: generation, Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: name,
				Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 3, LeaderEpoch: -1}}}}}
		v := test.awaitVerdict(name, "commit pending", func() {
			if _, err := commit.RequestWith(test.ctx, cl); err != nil {
				test.Fatal(err)
			}
		}).Verdict
		if v.Transaction.ID != "copier" {
			test.Errorf("got %+v, want the transaction copier", *v.Transaction)
		}
	},
}

func TestWhyTellsTheCausesOfRealMembersApart(t *testing.T) {
	long.Test(t)
	t.Parallel()
	node := newTxnTest(t)
	n := 0
	for cause, check := range memberCauses {
		n++
		name := fmt.Sprint("group", n)
		t.Run(cause, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			test := &txnTest{T: t, ctx: ctx, env: node.env}
			test.admin = kadm.NewClient(test.connect())
			check(test, name)
		})
	}
}
