package doctor

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// NodesWithStaticUser returns the nodes whose own configuration has a password for a user. A change of the stored credentials does not
// withdraw that password. Nodes that send no report before ctx ends are left out.
func NodesWithStaticUser(ctx context.Context, client *kgo.Client, user string) []int32 {
	brokers, err := kadm.NewClient(client).ListBrokers(ctx)
	if err != nil {
		return nil
	}
	ids := brokers.NodeIDs()
	var requests sync.WaitGroup
	for i, id := range ids {
		requests.Go(func() {
			if n, err := examineNode(ctx, client.Broker(int(id)), id, false); err != nil || !slices.Contains(n.report.StaticUsers, user) {
				ids[i] = -1
			}
		})
	}
	requests.Wait()
	return slices.DeleteFunc(ids, func(id int32) bool { return id < 0 })
}
