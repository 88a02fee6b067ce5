package client

import (
	"cmp"
	"sync"
	"time"
)

const (
	// fetchMemory is how much memory the messages of a fetch should take at most, and maxPartitionMemory those of one partition.
	fetchMemory, maxPartitionMemory = 16 << 20, 8 << 20
	// serialFetchMemory replaces fetchMemory if messages are handled one by one, as larger fetches would only wait in the queue. If the
	// handler runs out of messages, and a round trip takes farRoundTrip or more, fetches grow up to farFetchMemory.
	serialFetchMemory, farFetchMemory = 6 << 20, 24 << 20
	farRoundTrip                      = 5 * time.Millisecond
	// minTransactionMemory is what the fetches of Transact assume for a transaction, however few and short its messages are.
	minTransactionMemory = 512 << 10
	// firstExpansion is assumed until the first messages have arrived.
	firstExpansion = 64
	// pullTime is for how long a pull may occupy the handlers, if that takes more messages than the member has room for. pullMemory
	// limits such a pull, as longer messages gain little by it.
	pullTime, pullMemory = 100 * time.Millisecond, 2 << 20
)

// fetchSizer converts the memory that a member has for a fetch into the compressed bytes in which the protocols state their limits. It
// assumes that the next batches expand as the recent ones did.
type fetchSizer struct {
	mu sync.Mutex
	// serial is the memory for a fetch if messages are handled one by one, and otherwise 0.
	serial int
	// roundTrip is the shortest time that a request has taken, or 0 if the session does not measure it.
	roundTrip time.Duration
	// perTransaction is how many messages a transaction may have, or 0 if fetches don't depend on that.
	perTransaction int
	// share is the memory for each partition of a fetch, or 0 if it is not rationed.
	share int
	// These are sums over the recent batches.
	batches, messages, compressed, memory float64
	arrived                               map[TopicPartition]batchSums
	// handled is how many messages the handlers had finished at the last poll, and quick how many more they are likely to within pullTime.
	handled, quick int
	polledAt       time.Time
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
func (s *fetchSizer) observe(messages, compressed, memory int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.memory > fetchMemory {
		s.batches, s.messages, s.compressed, s.memory = s.batches/2, s.messages/2, s.compressed/2, s.memory/2
	}
	s.batches, s.messages = s.batches+1, s.messages+float64(messages)
	s.compressed, s.memory = s.compressed+float64(compressed), s.memory+float64(memory)
}

func (s *fetchSizer) observeRoundTrip(took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.roundTrip = min(cmp.Or(s.roundTrip, took), took)
}

// observePoll takes the memory of a poll, and whether all handlers were waiting for it. A small poll has not been cut short by the limit.
func (s *fetchSizer) observePoll(memory int, awaited bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.serial == 0:
	case awaited && s.roundTrip >= farRoundTrip && memory >= s.serial/4:
		s.serial = min(2*s.serial, farFetchMemory)
	default:
		s.serial = max(s.serial*3/4, serialFetchMemory)
	}
}

// observeHandled takes the number of all finished messages when a poll arrives. A few quick ones prove little, so pulls at most double.
func (s *fetchSizer) observeHandled(handled int, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	took := max(now.Sub(s.polledAt), pullTime/2)
	s.quick = int(float64(handled-s.handled) * float64(pullTime) / float64(took))
	s.handled, s.polledAt = handled, now
}

// pullSize returns how many messages to request of a protocol that counts them. Quick handlers would otherwise wait for a round trip after
// each MaxBuffered messages.
func (s *fetchSizer) pullSize(room int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(room, min(s.quick, int(pullMemory*s.messages/max(s.memory, 1))))
}

// fetchForTransactions limits a fetch to two transactions of so many messages, and each partition to one. A transaction takes several round
// trips, so more would only wait in memory.
func (s *fetchSizer) fetchForTransactions(messages int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.perTransaction = messages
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

// takeCompression returns the compression ratio of the partition's batches that have arrived since the last call. If none has, it returns
// the previous ratio, since franz-go may have decoded this poll's batches before the previous poll was passed on.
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
	total, partition := limit(fetchMemory), maxPartitionMemory
	switch {
	case s.serial > 0:
		// The member holds one fetch while the next arrives, so growing to maxBytes would cost more memory than it gains speed.
		total, partition = max(limit(serialFetchMemory), min(limit(s.serial), maxBytes/4*3)), max(partition, s.serial)
	case s.perTransaction > 0 && s.messages > 0:
		partition = int(min(max(float64(s.perTransaction)*s.memory/s.messages, minTransactionMemory), maxPartitionMemory))
		total = limit(2 * partition)
	}
	return fetchSizes{total: total, partition: limit(min(cmp.Or(s.share, partition), partition)),
		meanBatch: int(s.compressed / max(1, s.batches)), rationed: s.share > 0}
}
