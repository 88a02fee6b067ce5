package linkapi

import "fmt"

// handoverLevel is the feature level of release 0.9.0.
const handoverLevel = 12

// CheckLevel returns an error if the cluster is too old to hand topics over. A command calls it before its first change.
func (s *Status) CheckLevel() error {
	if s.Level < handoverLevel {
		return fmt.Errorf("cluster %s is below feature level %d: upgrade all its nodes, or use the `troupe` of their release; nothing was "+
			"changed", s.Cluster, handoverLevel)
	}
	return nil
}
