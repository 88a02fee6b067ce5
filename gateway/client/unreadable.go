package client

import (
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// unreadableAfter is how long fetches have to fail before that is reported. After a pause of longWait, they count as recovered.
const unreadableAfter = 5 * time.Second

// unreadable reports fetches that keep failing with KAFKA_STORAGE_ERROR, and again each time that the wait has doubled.
type unreadable struct {
	cfg *config

	mu          sync.Mutex
	since, last time.Time
	reported    time.Duration
}

func (u *unreadable) note(failure string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	now := u.cfg.clock.Now()
	if now.Sub(u.last) >= longWait {
		u.since, u.reported = now, 0
	}
	u.last = now
	if waited := now.Sub(u.since); waited >= max(unreadableAfter, 2*u.reported) {
		u.reported = waited
		u.cfg.lossLog().Warn("waiting for records that the node can't read from its disk or its object store; "+
			"`troupe cluster doctor` shows the cause", "for", waited.Round(time.Second), "error", failure)
	}
}

// fetchLog is a kafkaLog that also finds such fetches. franz-go retries them, and names them only as the reason for a request for
// metadata. With kgo.KeepRetryableFetchErrors it would not back off.
type fetchLog struct {
	kafkaLog
	unreadable *unreadable
}

func (l fetchLog) Log(level kgo.LogLevel, text string, pairs ...any) {
	for _, v := range pairs {
		if why, ok := v.(string); ok && strings.HasPrefix(why, "fetch ") && strings.Contains(why, kerr.KafkaStorageError.Message) {
			l.unreadable.note(why)
		}
	}
	l.kafkaLog.Log(level, text, pairs...)
}
