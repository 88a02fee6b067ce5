package node

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/http"
	"github.com/troupe/troupe/partitions"
)

// verifyLogs reads and checks the logs of this node, and reports each.
func (n *Node) verifyLogs(ctx context.Context, rate int64, report func(http.Verified)) error {
	if n.gateways.admin.Load() == nil {
		return errors.New("the node is starting; try again")
	}
	return n.actors.host.Verify(ctx, rate, func(v partitions.Verified) {
		shown := http.Verified{Topic: v.Topic, Partition: v.ID.Partition, Log: v.ID.String(), Bytes: v.Bytes, Repaired: v.Repaired}
		for _, d := range v.Damage {
			shown.Damage = append(shown.Damage, http.Damage{File: filepath.Base(d.File), From: d.From, To: d.To, Index: d.FirstIndex,
				Reason: d.Reason})
		}
		report(shown)
	})
}

// scrubberFile, in the first data directory, has the scrubber's progress.
const scrubberFile = "scrubber.json"

func (n *Node) applyScrubberConfigs(i *metadata.Image) {
	var o partitions.ScrubberOptions
	o.BytesPerSecond, o.Interval = configs.ScrubberOf(n.configs().Broker(i))
	if n.directories != nil {
		o.File = filepath.Join(n.o.Dir, scrubberFile)
	} else if n.deps.files == nil { // a simulation with logs in memory
		return
	}
	n.actors.host.ConfigureScrubber(o)
}
