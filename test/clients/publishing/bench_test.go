//go:build e2e

package publishing

import (
	"fmt"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/nats/protocol"
)

// The throughput of one client that publishes with requests, limited by the number of outstanding answers.
func BenchmarkPublish(b *testing.B) {
	for _, size := range []int{100, 1024} {
		for _, subject := range []string{protocol.PublishSubject("t"), protocol.PartitionSubject("t", 0)} {
			b.Run(fmt.Sprintf("%s/%dB", subject, size), func(b *testing.B) { benchmark(b, subject, size) })
		}
	}
}

func benchmark(b *testing.B, subject string, size int) {
	h := newTestNode(b)
	h.topic("t", 1, nil)
	const outstanding = 4096
	room := make(chan struct{}, outstanding)
	inbox := h.nats.NewInbox()
	if _, err := h.nats.Subscribe(inbox, func(m *nats.Msg) {
		if m.Header != nil {
			b.Errorf("refused: %s", m.Data)
		}
		<-room
	}); err != nil {
		b.Fatal(err)
	}
	payload := make([]byte, size)
	b.SetBytes(int64(size))
	for b.Loop() {
		room <- struct{}{}
		if err := h.nats.PublishRequest(subject, inbox, payload); err != nil {
			b.Fatal(err)
		}
	}
	for range outstanding {
		room <- struct{}{}
	}
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "msg/s")
}
