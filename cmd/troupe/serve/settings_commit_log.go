package serve

import (
	"fmt"
	"strings"

	"github.com/troupe/troupe/gateway/ops/units"
	"github.com/troupe/troupe/wal"
)

// largestCommitLog is the greatest value of --commit-log-size. A start after a crash may have to read all of it.
const largestCommitLog = 64 << 30

// parseCommitLogSize converts --commit-log-size into node.Options.CommitLogBytes.
func parseCommitLogSize(text string) (int64, error) {
	size, err := units.ParseBytes(text)
	switch {
	case strings.EqualFold(text, "auto"):
		return 0, nil
	case strings.EqualFold(text, "off"):
		return -1, nil
	case err != nil || size < wal.MinCommitLogBytes || size > largestCommitLog:
		return 0, fmt.Errorf("invalid commit-log-size: got %q, want auto, off, or a size from %dKiB to %dGiB, such as 512MiB", text,
			wal.MinCommitLogBytes>>10, largestCommitLog>>30)
	}
	return size, nil
}
