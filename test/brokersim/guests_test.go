package brokersim_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/brokersim"
)

// TestKafkaClient is to be copied: an application's own code, on the franz-go client that it uses anyway, writes and reads while the
// leader of its partition dies and another node loses its power; all of it in virtual time.
func TestKafkaClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokersim.New(t, brokersim.Seed(7), brokersim.Nodes(3))
		c.CreateTopic("orders", 1, 3)
		c.Run(time.Second)
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers()...), kgo.Dialer(c.Dialer()), kgo.ConsumeTopics("orders"))
		if err != nil {
			t.Fatal(err)
		}
		c.Suffer([]brokersim.Fault{
			{At: c.Now() + 5*time.Second, Kind: "kill", A: c.Leader("orders", 0), For: 3 * time.Second},
			{At: c.Now() + 12*time.Second, Kind: "power", A: 2, For: 2 * time.Second},
		})
		const records = 200
		began, read := time.Now(), 0
		err = c.During(func() error {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
			defer cancel()
			for i := range records {
				if err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: fmt.Append(nil, i)}).FirstErr(); err != nil {
					return err
				}
				time.Sleep(100 * time.Millisecond)
			}
			for read < records && ctx.Err() == nil {
				client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
					if got := string(r.Value); got != fmt.Sprint(read) {
						t.Errorf("record %d is %q", read, got)
					}
					read++
				})
			}
			client.Close()
			return nil
		})
		took := time.Since(began)
		c.Check()
		if err != nil || read != records || took < 20*time.Second {
			t.Errorf("read %d of %d records in %v: %v", read, records, took, err)
		}
	})
}

// TestRebalanceWithADyingNode is to be copied, too: two members of a group share a topic when the node that coordinates them dies; then
// one of them leaves. Every record is read, by one of the two or, around the death, by both.
func TestRebalanceWithADyingNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokersim.New(t, brokersim.Seed(3), brokersim.Nodes(3))
		c.CreateTopic("orders", 4, 3)
		var clients []*kgo.Client
		for range 2 {
			client, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers()...), kgo.Dialer(c.Dialer()), kgo.ConsumerGroup("readers"),
				kgo.ConsumeTopics("orders"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
			if err != nil {
				t.Fatal(err)
			}
			clients = append(clients, client)
		}
		c.Suffer([]brokersim.Fault{{At: 10 * time.Second, Kind: "kill", A: 1, For: 5 * time.Second},
			{At: 25 * time.Second, Kind: "kill", A: 2, For: 5 * time.Second}})
		read := map[string]int{}
		by := [2]int{}
		if err := c.During(func() error {
			ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
			defer cancel()
			for i := range 300 {
				r := &kgo.Record{Topic: "orders", Partition: int32(i % 4), Value: fmt.Append(nil, i)}
				if err := clients[1].ProduceSync(ctx, r).FirstErr(); err != nil {
					return err
				}
				for member := range clients {
					short, over := context.WithTimeout(ctx, 100*time.Millisecond)
					clients[member].PollFetches(short).EachRecord(func(r *kgo.Record) {
						read[string(r.Value)]++
						by[member]++
					})
					over()
				}
			}
			clients[0].Close()
			for len(read) < 300 && ctx.Err() == nil {
				clients[1].PollFetches(ctx).EachRecord(func(r *kgo.Record) { read[string(r.Value)]++ })
			}
			clients[1].Close()
			return nil
		}); err != nil {
			t.Error(err)
		}
		c.Check()
		if len(read) != 300 || by[0] == 0 || by[1] == 0 {
			t.Errorf("%d of 300 records were read, by the two members %v, in %v", len(read), by, c.Now())
		}
	})
}
