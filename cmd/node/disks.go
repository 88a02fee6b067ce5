package node

import (
	"context"
	"strings"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/node/disks"
)

// disks returns what looks after the data directories. The actors must have started.
func (n *Node) disks() disks.Keeper {
	return disks.Keeper{Directories: n.directories, Host: n.actors.host, Clock: n.o.Clock, Sleep: n.sleep, Log: n.log}
}

func (n *Node) startDiskBalancer(context.Context) error {
	if len(n.o.OtherDirs) == 0 {
		return nil
	}
	enabled := func() bool {
		v := configs.Resolve(msg.BrokerResource, configs.BalancerEnable, n.configs().Broker(n.image.Load()))
		return strings.EqualFold(*v.Value, "true")
	}
	n.lifetime.served.Go(func() { n.disks().Balance(n.lifetime.running, enabled) })
	return nil
}
