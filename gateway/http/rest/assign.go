package rest

import (
	"net/http"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

var assignRoutes = []route{
	{"GET " + instance + "/assignments", readGroup, typesV2, nil, Places{}, getAssignments},
	{"POST " + instance + "/assignments", "Describe on group and on its topics", typesV2, Places{}, nil, assign},
	{"POST " + instance + "/positions", readBoth, typesV2, CommittedOffsets{}, nil, seekToOffsets},
	{"POST " + instance + "/positions/beginning", readBoth, typesV2, Places{}, nil, seekToBeginning},
	{"POST " + instance + "/positions/end", readBoth, typesV2, Places{}, nil, seekToEnd},
}

func getAssignments(q *request) (any, error) {
	c, done, err := q.use()
	if err != nil {
		return nil, err
	}
	defer done()
	all := Places{Partitions: append([]Place{}, c.assigned...)}
	if m := c.member(); m != nil {
		for _, t := range m.Assignment() {
			if !q.api.o.Authority.Shows(q.client, msg.DescribeOperation, msg.TopicACLResource, t.Topic) {
				continue
			}
			for _, n := range t.Partitions {
				all.Partitions = append(all.Partitions, Place{t.Topic, n})
			}
		}
	}
	return all, nil
}

// assign makes the consumer read partitions that it does not share. It begins at the group's committed offsets.
func assign(q *request) (any, error) {
	var given Places
	c, done, err := q.useWith(&given)
	if err != nil {
		return nil, err
	}
	defer done()
	switch {
	case c.subscribed():
		return nil, fail(codeIllegal, "the consumer has a subscription: delete it first")
	case len(given.Partitions) > maxPartitions:
		return nil, fail(http.StatusUnprocessableEntity, "these are %d partitions, and a consumer reads at most %d", len(given.Partitions),
			maxPartitions)
	}
	committed, err := c.committed(q.Context(), q.client)
	if err != nil {
		return nil, err
	}
	next := slices.Repeat([]int64{-1}, len(given.Partitions))
	size := 0
	for i, at := range given.Partitions {
		size += nameBytes + len(at.Topic)
		if slices.Contains(given.Partitions[:i], at) {
			return nil, fail(http.StatusUnprocessableEntity, "partition %d of %s is there twice", at.Partition, at.Topic)
		}
		if o, ok := committed[at]; ok {
			next[i] = o.Offset
		}
	}
	if err := c.keep(size); err != nil {
		return nil, err
	}
	c.assigned, c.next = slices.Clone(given.Partitions), next
	return nil, nil
}

func seekToOffsets(q *request) (any, error) {
	var given CommittedOffsets
	return q.seek(&given, func() (all []protocol.SeekPosition) {
		for _, o := range given.Offsets {
			offset := o.Offset
			all = append(all, protocol.SeekPosition{Topic: o.Topic, Partition: o.Partition, Start: protocol.Start{Offset: &offset}})
		}
		return all
	})
}

func seekToBeginning(q *request) (any, error) { return q.seekTo(protocol.FromEarliest) }

func seekToEnd(q *request) (any, error) { return q.seekTo(protocol.FromLatest) }

func (q *request) seekTo(from string) (any, error) {
	var given Places
	return q.seek(&given, func() (all []protocol.SeekPosition) {
		for _, at := range given.Partitions {
			all = append(all, protocol.SeekPosition{Topic: at.Topic, Partition: at.Partition, Start: protocol.Start{From: from}})
		}
		return all
	})
}

// seek decodes the body into given, and moves the consumer to the positions that it has.
func (q *request) seek(given any, positions func() []protocol.SeekPosition) (any, error) {
	c, done, err := q.useWith(given)
	if err != nil {
		return nil, err
	}
	defer done()
	to := positions()
	if m := c.member(); m != nil {
		return nil, firstError(m.Seek(q.Context(), q.client, to))
	}
	for _, p := range to {
		if err := c.move(q, &p); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// move changes the position in a partition that the client has assigned.
func (c *consumer) move(q *request, to *protocol.SeekPosition) error {
	i := slices.Index(c.assigned, Place{to.Topic, to.Partition})
	if i < 0 {
		return fail(codeIllegal, "the consumer does not have partition %d of %s", to.Partition, to.Topic)
	}
	if to.Offset != nil {
		c.next[i] = *to.Offset
		return nil
	}
	s, err := q.records.Status(q.Context(), q.client, to.Topic, to.Partition, to.Start)
	if err == nil {
		c.next[i] = s.Offset
	}
	return err
}
