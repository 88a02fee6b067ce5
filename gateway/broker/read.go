package broker

import (
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/gateway/broker/fetch"
)

// Reader returns what reads any partition, and looks up its offsets.
func (b *Broker) Reader() *fetch.Reader { return b.reader }

func newReader(o *Options) *fetch.Reader {
	return fetch.New(fetch.Options{
		Node: o.Node, Image: o.Image, Directory: o.Directory, Calls: o.Calls, Authority: o.Authority,
		Quotas: o.Quotas, Memory: o.Memory, Clock: o.Clock, Log: o.Log, FallsBehind: o.FallsBehind,
		ReadsInRack: func() bool { return o.Configs.Broker(o.Image(), configs.RackAwareReads) == "true" },
	})
}
