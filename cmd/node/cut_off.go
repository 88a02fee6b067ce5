package node

// closeStrandedClients disconnects the NATS clients that this node can serve nothing, in a round of broker.WatchCutOff.
func (n *Node) closeStrandedClients() {
	consumers := n.gateways.consumers.Load()
	if consumers == nil {
		return
	}
	isStranded := consumers.JudgeStranded()
	closed := n.deps.nats.CloseStranded(isStranded)
	if logins := n.gateways.logins.Load(); logins != nil {
		closed += logins.CloseStranded(isStranded)
	}
	if closed > 0 {
		n.log.Warn().Int("clients", closed).Msg("disconnected NATS clients so that they try another node: this node reaches no " +
			"controller, and none of their leaders; check the other nodes and the network")
	}
}
