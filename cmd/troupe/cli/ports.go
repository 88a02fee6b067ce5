package cli

// Offsets of a node's other ports from its Kafka port. They are the same as between the default ports of serve.
const (
	PortStep   = 100
	HTTPPort   = 8080 - 9092
	PeerPort   = 9093 - 9092
	RoutesPort = 6222 - 9092
	NATSPort   = 4222 - 9092
	LowestPort = 9092 - 4222 + 1
)

var PortOffsets = []int{0, HTTPPort, PeerPort, RoutesPort, NATSPort}
