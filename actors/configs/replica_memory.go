package configs

// MemoryCheck is the broker config that rejects replicas for which a node has no memory.
const MemoryCheck = "partitions.memory.check"

var memoryKeys = []*Key{{
	Name: MemoryCheck, Type: Boolean, Default: is("false"), ClusterWide: true, whenSet: true,
	Doc: "Not in Kafka: whether new topics, partitions and replicas that don't fit into the memory of their nodes fail with " +
		"POLICY_VIOLATION. Otherwise they cause a warning. What exists, internal topics and repairs are not affected.",
}}

// What a replica adds to a node's resident memory. A partition with one replica takes 2 KiB while it is closed, and about 12 while
// it is written to.
const (
	replicatedMemory   = 32 << 10
	unreplicatedMemory = 8 << 10
)

// reservedMemory covers the largest budgets for requests and buffers, and the process itself.
const reservedMemory = 1 << 30

// ReplicaMemory estimates the bytes that each replica of a partition takes on its node.
func ReplicaMemory(factor int) int64 {
	if factor > 1 {
		return replicatedMemory
	}
	return unreplicatedMemory
}

// MemoryForReplicas returns how many bytes of a node's memory its replicas may take.
func MemoryForReplicas(memory int64) int64 { return memory - min(memory/2, reservedMemory) }
