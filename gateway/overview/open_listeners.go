package overview

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/auth"
)

// The kinds of listeners for other nodes in the config open.listeners, whose entries are "KIND ADDRESS". ACLs don't protect them.
const (
	PeerListener  = "peer"
	RouteListener = "NATS route"
)

func isForNodes(entry string) bool {
	return strings.HasPrefix(entry, PeerListener+" ") || strings.HasPrefix(entry, RouteListener+" ")
}

// openListenersIn returns the listeners that are open according to a node's configs.
func openListenersIn(configs map[string]string) []string {
	var open []string
	for entry := range strings.SplitSeq(configs["open.listeners"], ",") {
		if isForNodes(entry) || entry != "" && auth.ModeIn(configs) != auth.On {
			open = append(open, entry)
		}
	}
	return open
}

// lookAtOpenListeners adds the listeners that other machines can use without a login. It leaves out nodes that do not respond,
// or whose configs the client may not see.
func (v *Cluster) lookAtOpenListeners(ctx context.Context, client *kgo.Client) {
	var ids []int32
	for _, n := range v.Nodes {
		if n.State == Alive {
			ids = append(ids, n.ID)
		}
	}
	if len(ids) == 0 {
		return // no ids would ask for the configs of the whole cluster
	}
	described, _ := kadm.NewClient(client).DescribeBrokerConfigs(ctx, ids...) // with an error, there are those of the other nodes
	for _, d := range described {
		configs, id := map[string]string{}, int32(-1)
		for _, c := range d.Configs {
			configs[c.Key] = c.MaybeValue()
		}
		if _, err := fmt.Sscan(d.Name, &id); err != nil {
			continue
		}
		if n := v.Node(id); n != nil {
			n.OpenListeners = openListenersIn(configs)
		}
	}
}
