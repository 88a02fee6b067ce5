package configs

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// Cleaner holds the configs of a node's log cleaner.
type Cleaner struct {
	Enabled        bool          // log.cleaner.enable
	Threads        int           // log.cleaner.threads
	MapBytes       int64         // log.cleaner.dedupe.buffer.size
	BytesPerSecond float64       // log.cleaner.io.max.bytes.per.second
	Pause          time.Duration // log.cleaner.backoff.ms
}

// CleanerOf returns the configs of a node's log cleaner. It can't fail: if a value can't be parsed, the next layer's is
// used.
func CleanerOf(node Layers) Cleaner {
	read := func(name string) parsed {
		v := Resolve(msg.BrokerResource, name, node)
		p, _ := v.Key.parse(*v.Value)
		return p
	}
	return Cleaner{
		Enabled: read("log.cleaner.enable").yes, Threads: int(read("log.cleaner.threads").whole),
		MapBytes:       read("log.cleaner.dedupe.buffer.size").whole,
		BytesPerSecond: read("log.cleaner.io.max.bytes.per.second").real,
		Pause:          toDuration(read("log.cleaner.backoff.ms").whole),
	}
}
