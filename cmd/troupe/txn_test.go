package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
)

// txnTest is a node with a topic, for commands about transactions.
type txnTest struct {
	*testing.T
	ctx   context.Context
	env   map[string]string
	admin *kadm.Client
}

func newTxnTest(t *testing.T) *txnTest {
	kafka, operator, _ := nodetest.Serve(t)
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	t.Cleanup(cancel)
	test := &txnTest{T: t, ctx: ctx, env: map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": operator}}
	test.admin = kadm.NewClient(test.connect())
	if _, err := test.admin.CreateTopic(ctx, 1, -1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	return test
}

func (test *txnTest) connect(opts ...kgo.Opt) *kgo.Client {
	test.Helper()
	return nodetest.Connect(test.T, test.env["TROUPE_BOOTSTRAP"], opts...)
}

// begin writes a record in a transaction and leaves that open. It returns the producer id.
func (test *txnTest) begin(id string) int64 {
	test.Helper()
	cl := test.connect(kgo.TransactionalID(id), kgo.DefaultProduceTopic("orders"))
	if err := cl.BeginTransaction(); err != nil {
		test.Fatal(err)
	}
	if err := cl.ProduceSync(test.ctx, kgo.StringRecord("x")).FirstErr(); err != nil {
		test.Fatal(err)
	}
	producer, _, err := cl.ProducerID(test.ctx)
	if err != nil {
		test.Fatal(err)
	}
	return producer
}

// want runs a command and checks that its output contains all the texts.
func (test *txnTest) want(in, line string, texts ...string) {
	test.Helper()
	got := runShell(test.T, test.env, in, shellFields(line)...)
	for _, text := range texts {
		if !strings.Contains(got, text) {
			test.Errorf("troupe %s: got\n%s\nwant it to contain %q", line, got, text)
		}
	}
}

func (test *txnTest) wantReadable(want int64) {
	test.Helper()
	got, err := test.admin.ListCommittedOffsets(test.ctx, "orders")
	if o, _ := got.Lookup("orders", 0); err != nil || o.Offset != want {
		test.Errorf("consumers of committed records can read up to offset %d (%v), want %d", o.Offset, err, want)
	}
}

func TestOpenTransactionIsShownAndAborted(t *testing.T) {
	test := newTxnTest(t)
	producer := test.begin("mover")
	test.wantReadable(0)
	test.want("", "txn list", fmt.Sprintf("mover             Ongoing  %d", producer))
	test.want("", "txn list --state Ongoing --longer-than 1ms --json", `"transactional_id": "mover"`, `"started": "20`)
	test.want("", "txn list --longer-than 1h --json", "[]")
	test.want("", fmt.Sprint("txn list --json --producer-id ", producer+1), "[]")
	test.want("", "txn describe mover", fmt.Sprintf("mover: Ongoing, producer %d in epoch 0, coordinated by node 1\n  open since",
		producer),
		"  orders  0\n")
	test.want("", "txn why mover", "partitions added to the transaction: 1", "mover is open in 1 partition: it waits for its producer")
	test.want("", "partition describe orders", fmt.Sprintf("consumers of committed records stop at offset 0: the transaction of mover "+
		"(producer %d) is open since 20", producer))
	test.want("", fmt.Sprint("txn abort --yes --partition orders:0 --producer-id ", producer), "`troupe txn abort mover`", "exit 1")
	test.want("no\n", "txn abort mover", "Type the transactional id to continue", "nothing was changed", "exit 1")
	test.wantReadable(0)
	test.want("mover\n", "txn abort mover", "all partitions know that the transaction was aborted", "aborted the transaction of mover\n")
	test.wantReadable(2)
	test.want("", "txn why mover", "an operator aborted the transaction", "waits for nothing: its state is CompleteAbort")
	test.want("", "txn abort mover --yes", "has no open transaction", "exit 1")
	test.want("", "txn abort mover", "has no open transaction", "exit 1")
}

// slowAnswer is an operator's input, before which something else happens.
type slowAnswer struct {
	io.Reader
	meanwhile func()
}

func (a slowAnswer) Read(p []byte) (int, error) {
	a.meanwhile()
	return a.Reader.Read(p)
}

func TestAbortSparesATransactionThatBeganDuringThePrompt(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.begin("mover")
	var out strings.Builder
	in := slowAnswer{strings.NewReader("mover\n"), sync.OnceFunc(func() { test.begin("mover") })}
	s := cli.Shell{In: in, Out: &out, Err: &out, Lookup: func(name string) (string, bool) { return test.env[name], test.env[name] != "" }}
	code := run(test.ctx, s, []string{"txn", "abort", "mover"})
	if want := "nothing was changed"; code != 1 || !strings.Contains(out.String(), want) {
		t.Errorf("got exit code %d and %q, want 1 and %q", code, &out, want)
	}
	test.want("", "txn describe mover", "mover: Ongoing")
}

func TestAbortSparesATransactionThatBeganAfterTheLastLook(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.begin("mover")
	node := &url.URL{Scheme: "http", Host: test.env["TROUPE_OPERATOR"]}
	slow := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(q *httputil.ProxyRequest) {
		if q.SetURL(node); q.In.Method == http.MethodPost {
			test.begin("mover")
		}
	}})
	defer slow.Close()
	got := runShell(t, map[string]string{"TROUPE_OPERATOR": slow.Listener.Addr().String()}, "mover\n", "txn", "abort", "mover")
	if want := "has ended meanwhile: nothing was changed"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	test.wantHTTP("POST /admin/transactions/mover/abort?started=", "", "invalid parameter started")
	test.want("", "txn describe mover", "mover: Ongoing")
}

// A transaction hangs if its coordinator has lost its state. An operator can end it.
func TestHangingTransactionIsFoundAndEnded(t *testing.T) {
	test := newTxnTest(t)
	producer := test.begin("mover")
	if _, err := test.admin.DeleteTopics(test.ctx, msg.TransactionsTopic); err != nil {
		t.Fatal(err)
	}
	abort := fmt.Sprint("txn abort --partition orders:0 --producer-id ", producer)
	test.want("", "partition describe orders", fmt.Sprintf("no coordinator knows the transaction of producer %d", producer),
		"`troupe "+abort+"` ends it")
	test.want("", abort+"7", "has no open transaction in orders:0", "exit 1")
	test.want("no\n", abort, "Type the producer's id to continue", "nothing was changed")
	test.wantReadable(0)
	test.want(fmt.Sprintln(producer), abort, fmt.Sprintf("aborted the transaction of producer %d in orders:0", producer))
	test.wantReadable(2)
	test.want("", "partition describe orders --json", `"high_watermark": 2`)
}

// Tools can write markers with any coordinator epoch. One that no coordinator has must not keep later transactions open.
func TestTransactionsEndAfterMarkerWithInventedCoordinatorEpoch(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	producer := test.begin("mover")
	marker := kadm.TxnMarkers{ProducerID: producer, CoordinatorEpoch: 1000}
	marker.Topics.Add("orders", 0)
	if got, err := test.admin.WriteTxnMarkers(test.ctx, marker); err != nil || got[producer].Topics["orders"].Partitions[0].Err != nil {
		t.Fatalf("writing a marker: %+v, %v", got, err)
	}
	test.wantReadable(2)
	test.want("", "txn abort --yes mover", "all partitions know that the transaction was aborted")
	test.begin("mover")
	test.wantReadable(3)
	test.want("", "txn abort --yes mover", "all partitions know that the transaction was aborted")
	test.wantReadable(5)
}
