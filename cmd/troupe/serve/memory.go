package serve

import (
	"fmt"
	"math"
	"os"
	"runtime/debug"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/cmd/memory"
	"github.com/troupe/troupe/gateway/ops/units"
)

const defaultMemoryLimit = "auto"

// ballast counts as heap but is never written to, so it uses no physical memory. The live heap of a node with little
// to do is only a few megabytes. With GOGC=50 it was collected several times a second at 1,000 records/s, and
// requests that arrived during a collection were delayed. With the ballast there are at least 4 MiB of garbage
// between two collections.
var ballast []byte

const ballastSize = 8 << 20

// limitMemory sets the runtime's memory limit and GOGC, and adjusts both until the keeper is stopped. The
// environment variables GOGC and GOMEMLIMIT, which the runtime has already read, override the defaults.
// --memory-limit overrides GOMEMLIMIT.
func (s *settings) limitMemory(lookup func(string) (string, bool), log zerolog.Logger) (*memory.Keeper, error) {
	fixed, err := parseMemoryLimit(s.memoryLimit)
	if err != nil {
		return nil, err
	}
	if _, set := lookup("GOMEMLIMIT"); set && s.origins["memory-limit"] == fromDefault {
		fixed = debug.SetMemoryLimit(-1)
	}
	_, percentSet := lookup("GOGC")
	if !percentSet {
		ballast = make([]byte, ballastSize)
	}
	available := func() int64 {
		bytes, _ := s.availableMemory() // the setting was checked at the start
		return bytes
	}
	return memory.Keep(memory.Options{
		Fixed: fixed, Available: available, Untouched: int64(len(ballast)), Percent: !percentSet, Log: log,
	}), nil
}

// leastMemory is the smallest value of --memory. A lower one is probably a number without its unit.
const leastMemory = 64 << 20

// availableMemory returns the memory that the node has, in bytes: --memory, but no more than the machine or container has. It
// returns 0 if that is not known.
func (s *settings) availableMemory() (int64, error) {
	has := memory.Available(os.DirFS("/"))
	if s.memory == "auto" {
		return has, nil
	}
	given, err := units.ParseBytes(s.memory)
	if err != nil || given < leastMemory || given == math.MaxInt64 {
		return 0, fmt.Errorf("invalid memory: got %q, want auto, or a size of at least 64MiB, such as 512MiB or 2GiB", s.memory)
	}
	if has == 0 {
		return given, nil
	}
	return min(given, has), nil
}

// parseMemoryLimit parses --memory-limit. It returns 0 for auto and math.MaxInt64 for off.
func parseMemoryLimit(text string) (limit int64, err error) {
	if text != "auto" {
		limit, err = units.ParseBytes(text)
	}
	if err != nil {
		return 0, fmt.Errorf("memory-limit %s: %w, or auto", text, err)
	}
	return limit, nil
}
