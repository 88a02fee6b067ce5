package remote

import "github.com/troupe/troupe/actors/msg"

// placementRequests describes the requests of actors/msg/placement.go.
func placementRequests() []codec {
	return []codec{
		newCodec("ReadLoad", 1, toActor(msg.LoadName), func(q *msg.ReadLoad) msg.NodeLoad { return q.Load },
			func(q *msg.ReadLoad, load msg.NodeLoad) error {
				q.Load = load
				return nil
			}),
		newCodec("ReleasePartitions", 1, toController, func(q *msg.ReleasePartitions) int { return q.Released },
			func(q *msg.ReleasePartitions, released int) error {
				q.Released = released
				return nil
			}),
		newEmptyCodec[msg.SetReplicationFactor]("SetReplicationFactor", 1, toController),
		newCodec("DescribeBalance", 1, toController, func(q *msg.DescribeBalance) msg.Balance { return q.Balance },
			func(q *msg.DescribeBalance, balance msg.Balance) error {
				q.Balance = balance
				return nil
			}),
	}
}
