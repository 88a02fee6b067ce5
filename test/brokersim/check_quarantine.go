package brokersim

import "strings"

// checkQuarantine checks that lost messages alone never make a replica believe that it has lost entries. It would be replaced, so no
// other checker would notice. err is that of the replica's view.
func (c *Cluster) checkQuarantine(n *node, err error) {
	for kind := range c.suffered {
		if !strings.HasPrefix(kind, "drop-") {
			return
		}
	}
	if len(c.suffered) > 0 && strings.Contains(err.Error(), "gives up its vote") {
		c.violated("quarantine", "only messages were lost, and node %d reports: %v", n.id, err)
	}
}
