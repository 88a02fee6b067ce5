package broker

import (
	"context"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/groupclient"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/broker/rights"
)

// openGroups creates what serves consumer groups. The reader must exist.
func (b *Broker) openGroups() {
	o := &b.o
	b.decoder = expand.NewDecoder(o.Memory, o.Authority, o.Clock)
	b.groups = groups.New(groups.Options{
		Node: o.Node, Image: o.Image, System: o.System, Coordinate: b.SendToGroup, Tell: o.TellMembers, Authority: o.Authority,
		Quotas: o.Quotas, Reader: b.reader, Decoder: b.decoder, Clock: o.Clock, Activity: o.Activity, Audit: o.Audit,
	})
	b.groupClient = groupclient.New(groupclient.Options{
		Serve: b.groups.Serve, Closing: b.reader.Closing(), Memory: o.Memory, Clock: o.Clock, Random: o.Random,
		Node: msg.Registration{ID: o.Node, Incarnation: o.Incarnation},
	})
}

// Groups returns what runs members of consumer groups for clients, and serves their other requests to groups.
func (b *Broker) Groups() *groups.Groups { return b.groups }

// GroupClient is Groups for callers that can wait.
func (b *Broker) GroupClient() *groupclient.Client { return b.groupClient }

// OffsetsRetention returns offsets.retention.minutes.
func (b *Broker) OffsetsRetention() time.Duration {
	return b.o.Configs.Node().OffsetsRetention(b.o.Image())
}

// TellMembers is Options.TellMembers.
func (b *Broker) TellMembers(hint []byte) { b.o.TellMembers(hint) }

// Decoder returns the memory with which stored batches are decoded for clients.
func (b *Broker) Decoder() *expand.Decoder { return b.decoder }

// CheckMember returns an error if a client may not be a member of a group.
func (b *Broker) CheckMember(c *auth.Client, group string) error {
	return rights.JoinGroup.Check(b.o.Authority, c, group)
}

// CloseGroups stops the sessions of members, like groups.Groups.Close, hands share groups over, and cancels all decoding.
// Decoder().Wait returns when that has ended, for which connections may have to be closed first.
func (b *Broker) CloseGroups(ctx context.Context) {
	b.decoder.Close(fetch.ErrLeaderMoves)
	b.shares.Close()
	b.groups.Close(ctx)
	b.shares.AwaitHandovers(ctx)
}
