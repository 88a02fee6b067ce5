package group

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// list lists the coordinator's groups, sorted by id.
func (c *core) list(q *msg.ListGroups) {
	for _, g := range c.sorted() {
		l := msg.ListedGroup{ID: g.id, Type: g.kind.typeName(), ProtocolType: g.kind.protocolTypeName(), State: g.kind.stateName()}
		if q.Detailed {
			l.Members, l.Lag = g.kind.size(), g.lags.last(c.now)
			l.Topics, _ = c.topicsRead(g)
		}
		q.Groups = append(q.Groups, l)
	}
}

// describe describes a group of the requested type. Classic groups may have the empty id: consumers that assign their
// partitions themselves can commit under it, and it is listed then. Consumer groups can't have it.
func (c *core) describe(q *msg.DescribeGroup) error {
	want := typeClassic
	if q.Consumer {
		want = typeConsumer
	} else if q.Share {
		want = typeShare
	} else if q.Streams {
		want = typeStreams
	}
	g, ok := c.find(q.Group)
	switch {
	case want != typeClassic && q.Group == "":
		return kerr.InvalidGroupID
	case !ok:
		return msg.Errorf(kerr.GroupIDNotFound, "Group %s not found.", q.Group)
	case g.kind.typeName() != want:
		return msg.Errorf(kerr.GroupIDNotFound, "Group %s is not a %s group.", q.Group, want)
	}
	g.kind.describe(c, q)
	return nil
}

// deleteGroup deletes a group without members.
func (c *core) deleteGroup(q *msg.DeleteGroup) error {
	g, ok := c.find(q.Group)
	switch {
	case !ok:
		return msg.Errorf(kerr.GroupIDNotFound, "Group %s not found.", q.Group)
	case !g.kind.empty():
		return msg.Errorf(kerr.NonEmptyGroup, "Group %s is not empty.", q.Group)
	}
	if k, is := kindAs[*shared](g); is {
		if err := k.checkAllReported(c, q.Group); err != nil {
			return err
		}
	}
	if err := c.checkNoCursors(q.Group); err != nil {
		return err
	}
	c.forget(g)
	c.noteDeletion(g.id)
	return nil
}
