package waves

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/clock"
)

const (
	// A transaction should take transactionTime, far less than its timeout. What it holds is duplicated if the command is killed.
	transactionTime, transactionTimeout = time.Second, time.Minute
	// Its size begins at the first of these limits, and stays between them.
	leastTransactionBytes, transactionBytes = 16 << 10, 8 << 20
)

// pace sizes transactions by the measured throughput. A quota lets a request pass, and delays the next one. The writer waits for that
// between two transactions, where no timeout runs and a kill aborts nothing.
type pace struct {
	clock clock.Clock
	bytes int

	mu      sync.Mutex
	resumes time.Time
}

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (p *pace) OnBrokerThrottle(_ kgo.BrokerMetadata, delay time.Duration, afterResponse bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if resumes := p.clock.Now().Add(delay); afterResponse && resumes.After(p.resumes) {
		p.resumes = resumes
	}
}

// delay returns how long the source takes no more records.
func (p *pace) delay() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(p.resumes.Sub(p.clock.Now()), 0)
}

// measure adapts the size to the time in which the source has taken some bytes. It grows to at most twice of what was tried, since a quota
// allows a burst at first.
func (p *pace) measure(sent int, took time.Duration) {
	took += p.delay()
	fitting := int(int64(sent) * int64(transactionTime) / int64(max(took, transactionTime/2)))
	if took <= transactionTime { // the short rest of a partition is no reason to shrink
		fitting = max(fitting, p.bytes)
	}
	p.bytes = min(max(fitting, leastTransactionBytes), transactionBytes)
}
