package client

import "github.com/twmb/franz-go/pkg/kadm"

// rebalanceIfIncomplete is for a static member that has just started. It takes its predecessor's assignment without a rebalance (KIP-345).
// But if that one was killed while it gave up a partition, it still owed the group the rebalance in which the partition gets its next
// owner. Nobody would read it until another member comes or goes.
func (s *kafkaGroupSession) rebalanceIfIncomplete() {
	ctx, cancel := s.backend.cfg.withTimeout(s.ctx)
	defer cancel()
	admin := kadm.NewClient(s.cl)
	groups, err := admin.DescribeGroups(ctx, s.group)
	g := groups[s.group]
	topics := g.JoinTopics()
	if err != nil || g.State != "Stable" || len(topics) == 0 {
		return // it is rebalancing, or the coordinator is failing, which the member's other requests report
	}
	listed, _ := admin.ListTopics(ctx, topics...) // as above
	assigned := g.AssignedPartitions()
	for _, t := range listed {
		if len(assigned[t.Topic]) < len(t.Partitions) {
			s.cl.ForceRebalance()
			return
		}
	}
}
