//go:build synctests

package brokersim_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/test/brokersim"
)

func TestIdleWorkerIsSentAwayOnlyByTheNodeThatIsCutOff(t *testing.T) {
	for cutOff := 1; cutOff <= 3; cutOff++ {
		t.Run(fmt.Sprint("node ", cutOff), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := brokersim.New(t, brokersim.Seed(1), brokersim.Nodes(3))
				c.CreateTopic("jobs", 3, 1)
				cl, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers()...), kgo.Dialer(c.Dialer()))
				if err != nil {
					t.Fatal(err)
				}
				defer c.During(func() error { cl.Close(); return nil })
				if err := c.During(func() error { return startQueueAtEarliest(t, cl) }); err != nil {
					t.Fatal(err)
				}
				checkTakes(t, c, cl, 0)
				c.Isolate(cutOff)
				checkTakes(t, c, cl, cutOff)
			})
		})
	}
}

func startQueueAtEarliest(t *testing.T, cl *kgo.Client) error {
	q := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "crew",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}}}}}
	r, err := q.RequestWith(t.Context(), cl)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(r.Resources[0].ErrorCode)
}

// checkTakes has a worker ask each node for jobs for ten seconds. The last response must move it only if the node is cutOff.
func checkTakes(t *testing.T, c *brokersim.Cluster, cl *kgo.Client, cutOff int) {
	codes := map[int]int16{}
	err := c.During(func() error {
		for end := time.Now().Add(10 * time.Second); time.Now().Before(end); {
			for node := 1; node <= 3; node++ {
				q := kmsg.NewPtrShareFetchRequest()
				q.GroupID, q.MemberID, q.MaxRecords, q.MaxWaitMillis = new("crew"), new(fmt.Sprint("worker-", node)), 1, 200
				q.UnknownTags.Set(model.WorkerTag, []byte(`["jobs"]`))
				r, err := q.RequestWith(t.Context(), cl.SeedBrokers()[node-1])
				if err != nil {
					return err
				}
				codes[node] = r.ErrorCode
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for node, code := range codes {
		if node == cutOff && !model.MovesWorker(code) {
			t.Errorf("node %d is cut off: got %v, want an error that moves the worker", node, kerr.ErrorForCode(code))
		} else if node != cutOff && code != 0 {
			t.Errorf("node %d: got %v, want no error", node, kerr.ErrorForCode(code))
		}
	}
}
