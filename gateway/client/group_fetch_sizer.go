package client

import (
	"cmp"
	"sync"
)

const (
	// fetchMemory is how much memory the messages of a fetch should take at most, and maxPartitionMemory those of one partition.
	fetchMemory, maxPartitionMemory = 16 << 20, 8 << 20
	// serialFetchMemory replaces fetchMemory if messages are handled one by one. Larger fetches would only wait in the queue.
	serialFetchMemory = 6 << 20
	// firstExpansion is assumed until the first messages have arrived.
	firstExpansion = 64
)

// fetchSizer converts the memory that a member has for a fetch into the compressed bytes in which the protocols state their limits. It
// assumes that the next batches expand as the recent ones did.
type fetchSizer struct {
	// total is the memory for a fetch, or 0 for fetchMemory.
	total int

	mu sync.Mutex
	// share is the memory for each partition of a fetch, or 0 if it is not rationed.
	share int
	// These are sums over the recent batches.
	batches, compressed, memory float64
	arrived                     map[TopicPartition]batchSums
}

// batchSums has the bytes of some batches, with and without compression.
type batchSums struct {
	compressed, encoded int
	taken               bool
}

func newFetchSizer() *fetchSizer { return &fetchSizer{arrived: map[TopicPartition]batchSums{}} }

// fetchSizes are in compressed bytes.
type fetchSizes struct {
	total, partition, meanBatch int
	rationed                    bool
}

func (s *fetchSizer) ration(share int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.share = min(share, maxPartitionMemory)
}

// partitionMemory returns the memory for each partition of a fetch.
func (s *fetchSizer) partitionMemory() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.share, maxPartitionMemory)
}

// observe takes the sizes of a batch that has arrived.
func (s *fetchSizer) observe(compressed, memory int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.memory > fetchMemory {
		s.batches, s.compressed, s.memory = s.batches/2, s.compressed/2, s.memory/2
	}
	s.batches, s.compressed, s.memory = s.batches+1, s.compressed+float64(compressed), s.memory+float64(memory)
}

// observeCompression takes the sizes of a partition's batch that has arrived.
func (s *fetchSizer) observeCompression(tp TopicPartition, compressed, encoded int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sums := s.arrived[tp]
	if sums.taken {
		sums = batchSums{}
	}
	s.arrived[tp] = batchSums{compressed: sums.compressed + compressed, encoded: sums.encoded + encoded}
}

// takeCompression returns to what part a partition's batches were compressed that have arrived since the last call. Without any it repeats
// its result, since franz-go may have decoded them before the last poll was passed on.
func (s *fetchSizer) takeCompression(tp TopicPartition) float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	sums := s.arrived[tp]
	sums.taken = true
	s.arrived[tp] = sums
	return min(1, float64(sums.compressed)/float64(max(1, sums.encoded)))
}

// compress returns about how many bytes of a fetch expand to so much memory, and at least 1. The caller holds mu.
func (s *fetchSizer) compress(memory int) int {
	ratio := 1.0 / firstExpansion
	if s.memory > 0 {
		ratio = min(1, s.compressed/s.memory)
	}
	return int(float64(memory)*ratio) + 1
}

// sizes returns the limits of the next fetch, from 1 to maxBytes.
func (s *fetchSizer) sizes(maxBytes int) fetchSizes {
	s.mu.Lock()
	defer s.mu.Unlock()
	limit := func(memory int) int { return min(s.compress(memory), maxBytes) }
	return fetchSizes{total: limit(cmp.Or(s.total, fetchMemory)), partition: limit(cmp.Or(s.share, maxPartitionMemory)),
		meanBatch: int(s.compressed / max(1, s.batches)), rationed: s.share > 0}
}
