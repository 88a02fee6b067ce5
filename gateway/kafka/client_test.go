package kafka

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// newFranzClient starts a server and returns a franz-go client of it, which first requests ApiVersions v5.
func (env *testEnv) newFranzClient(opts ...kgo.Opt) *kgo.Client {
	env.Helper()
	_, addr := env.startServer()
	_, port, _ := net.SplitHostPort(addr)
	number, _ := strconv.Atoi(port)
	env.registerNode(1, "", int32(number))
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(addr)}, opts...)...)
	if err != nil {
		env.Fatal(err)
	}
	if t, ok := env.TB.(*testing.T); ok {
		t.Cleanup(client.Close)
	}
	return client
}

func TestFranzGoProducesAndConsumes(t *testing.T) {
	versions := map[string]*kversion.Versions{"newest": nil, "Kafka 2.1": kversion.V2_1_0(), "Kafka 2.8": kversion.V2_8_0(),
		"Kafka 3.9": kversion.V3_9_0()}
	for name, v := range versions {
		t.Run(name, func(t *testing.T) {
			env := newTestEnv(t)
			parts := env.createTopic("topic", 4)
			opts := []kgo.Opt{kgo.ConsumeTopics("topic"), kgo.DefaultProduceTopic("topic"), kgo.FetchMaxWait(time.Second),
				kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.RecordPartitioner(kgo.RoundRobinPartitioner())}
			if v != nil {
				opts = append(opts, kgo.MaxVersions(v))
			}
			client := env.newFranzClient(opts...)
			ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
			defer cancel()
			const n = 1000
			for i := range n {
				client.Produce(ctx, kgo.StringRecord(fmt.Sprint(i)), func(_ *kgo.Record, err error) {
					if err != nil {
						t.Error(err)
					}
				})
			}
			if err := client.Flush(ctx); err != nil {
				t.Fatal(err)
			}
			seen := map[string]bool{}
			for len(seen) < n {
				fetches := client.PollFetches(ctx)
				if err := fetches.Err(); err != nil {
					t.Fatalf("after %d records: %v", len(seen), err)
				}
				fetches.EachRecord(func(r *kgo.Record) { seen[string(r.Value)] = true })
			}
			parts[2].append("late") // wakes the client's fetch
			for !seen["late"] {
				fetches := client.PollFetches(ctx)
				if err := fetches.Err(); err != nil {
					t.Fatal(err)
				}
				fetches.EachRecord(func(r *kgo.Record) { seen[string(r.Value)] = true })
			}
		})
	}
}

func TestFranzGoGetsAllAPIVersions(t *testing.T) {
	env := newTestEnv(t)
	client := env.newFranzClient()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	resp, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, client)
	if err != nil || resp.ErrorCode != 0 || len(resp.ApiKeys) != len(registeredAPIs()) {
		t.Fatalf("got %+v, %v", resp, err)
	}
}
