//go:build e2e

package console

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/redrive"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

func TestAbortHitsOnlyTheTransactionThatWasShown(t *testing.T) {
	path := long.NeedBrowser(t)
	c := startCluster(t, cluster.Nodes(3))
	producer, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(100),
		kgo.DefaultProduceTopic("accounts"), kgo.TransactionalID("mover"), kgo.TransactionTimeout(10*time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	begin := func() error {
		return cmp.Or(producer.BeginTransaction(), producer.ProduceSync(t.Context(), kgo.StringRecord("a")).FirstErr())
	}
	if err := begin(); err != nil {
		t.Fatal(err)
	}
	next := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if err := cmp.Or(producer.EndTransaction(t.Context(), kgo.TryCommit), begin()); err != nil {
			fmt.Fprint(w, err)
		}
	}))
	defer next.Close()
	run(t, "testdata/abort.prepared.mjs", "CHROMIUM="+path, "CONSOLE=http://"+c.Node(1).HTTP, "NEXT="+next.URL)
}

func TestRedrivesOnSeveralNodesCountEachRecordOnce(t *testing.T) {
	t.Parallel()
	c := startCluster(t, cluster.Nodes(3))
	rejectJobs(t, c)
	var sent atomic.Int64
	var runs sync.WaitGroup
	for _, n := range []*cluster.Node{c.Node(1), c.Node(2), c.Node(3)} {
		runs.Go(func() {
			var step redrive.Progress
			poll.NoError(t, func() error {
				plan, _ := json.Marshal(step.Next) // it has only plain values
				a, err := http.Post("http://"+n.HTTP+"/console/api/groups/%3Cmailer%3E/redrive", "application/json", bytes.NewReader(plan))
				if err != nil {
					return err
				}
				defer a.Body.Close()
				step = redrive.Progress{}
				err = json.NewDecoder(a.Body).Decode(&step)
				sent.Add(step.Sent)
				return cmp.Or(err, poll.Want(a.StatusCode == http.StatusOK && step.Remaining == 0, "got status %d and %+v, want the end",
					a.StatusCode, step))
			})
		})
	}
	runs.Wait()
	if got := sent.Load(); got != 3 {
		t.Errorf("got %d records that were sent back in all, want 3", got)
	}
}
