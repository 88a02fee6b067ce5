package kafka

import "runtime"

const (
	// bulkPartitions is the number of partitions from which on a request is bulk work.
	bulkPartitions = 32
	// largeRequestBytes is the size from which on a Produce request with fewer partitions is large work.
	largeRequestBytes = 128 << 10
	// partitionsPerTurn takes less than a tenth of a millisecond.
	partitionsPerTurn = 64
)

// yieldInBulk lets other goroutines run after every partitionsPerTurn of a request. Go would give each busy connection 10 ms at a time,
// and light clients and the pings between nodes would wait for all of them.
func yieldInBulk(done int) {
	if done%partitionsPerTurn == partitionsPerTurn-1 {
		runtime.Gosched()
	}
}
