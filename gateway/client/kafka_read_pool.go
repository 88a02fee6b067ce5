package client

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// maxIdleFetchClients is how many franz-go clients are kept for the next bounded reads.
const maxIdleFetchClients = 16

// fetchClient is a franz-go client that sends only the requests of one bounded read at a time. It can't be shared, because a cancelled
// fetch closes its connection, and one that waits holds up those behind it.
type fetchClient struct {
	*kgo.Client
	decompressor kgo.Decompressor
}

// fetchClients lends clients to bounded reads, so that these open no connections.
type fetchClients struct {
	mu     sync.Mutex
	idle   []*fetchClient
	closed bool
}

// borrowFetchClient returns a client, which must be given back.
func (b *kafkaBackend) borrowFetchClient() (*fetchClient, error) {
	if cl := b.fetchClients.takeIdle(); cl != nil {
		return cl, nil
	}
	// The timeout limits the time without progress: see renewingDeadlines.
	cl, err := b.newKafkaClient(kgo.RequestTimeoutOverhead(min(max(b.cfg.timeout, time.Second), handshakeTimeout)))
	if err != nil {
		return nil, err
	}
	return &fetchClient{cl, kgo.DefaultDecompressor()}, nil
}

func (p *fetchClients) takeIdle() (cl *fetchClient) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.idle); n > 0 {
		cl, p.idle[n-1], p.idle = p.idle[n-1], nil, p.idle[:n-1]
	}
	return cl
}

func (p *fetchClients) giveBack(cl *fetchClient) {
	p.mu.Lock()
	kept := !p.closed && len(p.idle) < maxIdleFetchClients
	if kept {
		p.idle = append(p.idle, cl)
	}
	p.mu.Unlock()
	if !kept {
		cl.Close()
	}
}

func (p *fetchClients) close() {
	p.mu.Lock()
	idle := p.idle
	p.idle, p.closed = nil, true
	p.mu.Unlock()
	for _, cl := range idle {
		cl.Close()
	}
}
