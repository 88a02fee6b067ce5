// Command inmemory is the Go contender with its state in memory.
package main

import (
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/test/bench/streams/goapp"
)

func main() {
	goapp.Main(func(string, int64) (streams.Storage, error) { return streams.InMemory(), nil })
}
