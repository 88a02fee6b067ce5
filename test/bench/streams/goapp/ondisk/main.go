// Command ondisk is the Go contender with its state on disk.
package main

import (
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/gateway/client/streams/disk"
	"github.com/troupe/troupe/test/bench/streams/goapp"
)

func main() {
	goapp.Main(func(dir string, cacheBytes int64) (streams.Storage, error) {
		return disk.Open(dir, disk.CacheBytes(cacheBytes))
	})
}
