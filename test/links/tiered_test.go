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

// The restored topic becomes a copy by a switchover, since the restore of a whole cluster takes much longer.
func TestRestoredCopyWithoutAGapIsNeitherNamedNorRejected(t *testing.T) {
	p := startPair(t, 1, cluster.Tiered())
	east, west := visit(t, p.East), visit(t, p.West)
	east.create(orders, 1)
	east.produce(orders, "a", "b")
	poll.NoError(t, func() error { return east.program("cluster", "backup", "--operator", east.http).Run() })
	contains(t, east.troupe("storage", "restore", orders, "--as", "restored", "--operator", east.http), "restored restored")
	west.link("create", "dr", "--from", east.kafka)
	west.awaitFollowing("dr", orders, "restored")
	west.link(reversing("switchover", "dr", east)...)
	east.awaitFollowing("dr", orders, "restored")
	east.link(reversing("switchover", "dr", west, "--dry-run")...)
	migration{t, west, east}.run("move shop --topic restored --dry-run")
	east.link("pause", "dr")
	for _, said := range []string{east.link("status", "dr"), east.link("failover", "dr", "--dry-run")} {
		check(t, equal("a gap in "+said, strings.Contains(said, "gap"), false))
	}
}
