package cluster

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
)

// Tools read default.replication.factor, and create topics with its value.
func TestNewTopicsGetTheDescribedReplicationFactor(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			c := Start(t, Nodes(nodes))
			client, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
			defer cancel()
			admin := kadm.NewClient(client)
			made, err := franz.CreateTopic(ctx, client, 1, -1, nil, "orders")
			if err != nil {
				t.Fatal(err)
			}
			for id := range nodes {
				shown, err := admin.DescribeBrokerConfigs(ctx, int32(id+1))
				if err != nil {
					t.Fatal(err)
				}
				for _, config := range shown[0].Configs {
					if want := fmt.Sprint(made.ReplicationFactor); config.Key == "default.replication.factor" &&
						config.MaybeValue() != want {
						t.Errorf("node %d shows a default.replication.factor of %s, and a topic got %s", id+1, config.MaybeValue(), want)
					}
				}
			}
		})
	}
}
