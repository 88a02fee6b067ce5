package configs

import "math"

// The names of the balancer's configs.
const (
	BalancerEnable  = "balancer.enable"
	DeadNodeTimeout = "balancer.dead.node.timeout.ms"
)

var balancerKeys = []*Key{
	{
		Name: DeadNodeTimeout, Type: Long, Default: is("-1"), allowed: betweenOr(10_000, math.MaxInt64, -1), whenSet: true,
		ClusterWide: true,
		Doc:         "Not in Kafka: how long a node may be down before its replicas are re-created on other nodes. -1 means never.",
	},
	{
		Name: BalancerEnable, Type: Boolean, Default: is("true"), whenSet: true, ClusterWide: true,
		Doc: "Not in Kafka: whether replicas move for racks, free space and an even load. Decommissions and the replacement of lost " +
			"replicas continue without it.",
	},
}
