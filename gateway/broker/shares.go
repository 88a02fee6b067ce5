package broker

import "github.com/troupe/troupe/gateway/broker/share"

// Shares returns what serves share groups.
func (b *Broker) Shares() *share.Shares { return b.shares }

func (b *Broker) openShares() {
	o := &b.o
	b.shares = share.New(share.Options{
		Node: o.Node, Image: o.Image, Directory: o.Directory, Leadership: b.Leadership, System: o.System, Calls: o.Calls,
		Coordinate: b.SendToGroup, Append: b.Append, Configs: o.Configs, Authority: o.Authority, Quotas: o.Quotas, Memory: o.Memory,
		Clock: o.Clock, CatchUp: o.Admin.CatchUp, CreateDeadLetterTopic: b.createDeadLetterTopic,
	})
}
