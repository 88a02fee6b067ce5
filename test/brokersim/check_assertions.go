package brokersim

// assertionFailed checks that none of the broker's own assertions fails. The expensive ones need the build tag invariants.
func (n *node) assertionFailed(actor string, failure error) {
	n.cluster.violated("assertion", "node %d, actor %s: %v", n.id, actor, failure)
}
