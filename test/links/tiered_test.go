//go:build e2e

package links

import (
	"os"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/poll"
)

func TestLinkCopiesTieredHistoryAfterAnOutageOfTheStore(t *testing.T) {
	p := startPair(t, 1, cluster.Tiered(), cluster.Set("log.retention.check.interval.ms", "100"))
	east, west := visit(t, p.East), visit(t, p.West)
	east.create("history", 1, "remote.storage.enable=true", "segment.ms=100", "local.retention.ms=1")
	east.produce("history", "a", "b", "c")
	poll.NoError(t, func() error {
		local, _ := east.admin.ListLocalLogStartOffsets(east.ctx(), "history") // an error leaves the offset 0
		return equal("the local log start", local["history"][0].Offset, int64(3))
	})
	store := p.East.ObjectStore()
	check(t, os.Rename(store, store+"-away"))
	west.link("create", "history", "--from", east.kafka, "--topic", "history")
	poll.NoError(t, func() error {
		return equal("a failed read", strings.Contains(p.East.Node(1).Log(), "reading from object storage failed"), true)
	})
	check(t, os.Rename(store+"-away", store))
	west.awaitValues("history", "a", "b", "c")
}
