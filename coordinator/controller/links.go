package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// maxLinks limits the links of a cluster. Each has connections and buffers on every node.
const maxLinks = 32

// alterLink decides AlterLink. The sender has decided on the version that it names, so there is little to check.
func (r *round) alterLink(q *msg.AlterLink) {
	changes, err := r.linkChanges(q)
	if err != nil {
		r.refuse(q, err)
		return
	}
	r.grant(q, changes...)
}

func (r *round) linkChanges(q *msg.AlterLink) ([]metadata.Record, error) {
	image, link := r.image(), q.Link
	var version int64
	if present, exists := image.Link(link.Name); exists {
		version = present.Version
	}
	switch {
	case link.Name == "":
		return nil, msg.Errorf(kerr.InvalidRequest, "a link needs a name")
	case link.Version != version:
		return nil, msg.Errorf(kerr.InvalidUpdateVersion, "link %s was changed meanwhile; nothing was changed now, try again", link.Name)
	case version == 0 && len(image.Links()) >= maxLinks:
		return nil, msg.Errorf(kerr.PolicyViolation, "a cluster has at most %d links: delete one first", maxLinks)
	}
	if version == 0 {
		// Each version has taken an offset, so a request for a deleted link with this name never matches the new one.
		link.Version = max(image.Offset(), 0)
	}
	link.Version++
	changes := []metadata.Record{metadata.LinkSet{ClusterLink: link}}
	if q.Delete {
		changes[0] = metadata.LinkDeleted{Name: link.Name}
	}
	for _, t := range q.Topics {
		topic, exists := image.TopicByID(t.ID)
		if !exists {
			return nil, msg.Errorf(kerr.UnknownTopicID, "a topic of link %s was deleted meanwhile; nothing was changed, try again",
				link.Name)
		}
		before := image.Overrides(msg.TopicResource, topic.Name)
		for _, key := range msg.CopyConfigs {
			old, had := before[key]
			if value, set := t.Configs[key]; set && (!had || old != value) {
				changes = append(changes, metadata.SetConfig(msg.TopicResource, topic.Name, key, value))
			} else if had && !set {
				changes = append(changes, metadata.RemoveConfig(msg.TopicResource, topic.Name, key))
			}
		}
	}
	return changes, nil
}

// keepLinked keeps a topic's link from being changed by AlterConfigs: only a failover or a switchover opens it to producers.
func (r *round) keepLinked(a *msg.AlteredResource, before, after map[string]string) error {
	link, exists := r.image().Link(msg.LinkOf(before))
	switch {
	case a.Type != msg.TopicResource:
		return nil
	case !exists:
		return r.checkNotClaimed(msg.LinkOf(after), a.ByLink)
	}
	kept := msg.CopyConfigs
	if !a.ByLink { // compaction would remove records before the link has reverted it
		kept = append([]string{"cleanup.policy"}, kept...)
	}
	for _, key := range kept {
		old, had := before[key]
		value, has := after[key]
		switch {
		case had == has && old == value:
		case a.Replace && !has:
			after[key] = old
		default:
			return msg.Errorf(kerr.PolicyViolation, "%s can't be changed while link %s copies the topic; `troupe link failover %s "+
				"--topic %s` opens it to producers", key, link.Name, link.Name, a.Name)
		}
	}
	return nil
}

// checkNotClaimed keeps a client from passing its topic off as the copy of a link, which would fail, and block every switchover.
func (r *round) checkNotClaimed(link string, byLink bool) error {
	if _, exists := r.image().Link(link); exists && !byLink {
		return msg.Errorf(kerr.PolicyViolation, "only link %s itself can set %s=%s", link, msg.LinkNameConfig, link)
	}
	return nil
}

// checkGrowth keeps the partitions of a copy those of its original.
func (r *round) checkGrowth(t *metadata.Topic, byLink bool) error {
	if err := r.checkNotReversed(t); err != nil {
		return err
	}
	if link, exists := r.image().Link(msg.LinkOf(r.image().Overrides(msg.TopicResource, t.Name))); exists && !byLink {
		return msg.Errorf(kerr.PolicyViolation, "topic %s is a copy of link %s: add the partitions in its source", t.Name, link.Name)
	}
	return nil
}

// checkReserved keeps the name of a topic that a failback has deleted in order to create it again. A producer's request for its
// metadata would otherwise create an ordinary topic in between. It also keeps a fork from filling the ledger.
func (r *round) checkReserved(t *msg.NewTopic) error {
	if t.Name == msg.LinkLedgerTopic && t.Prepared != nil {
		return msg.Errorf(kerr.PolicyViolation, "topic %s is reserved for cluster links: choose another name", t.Name)
	}
	var owner string
	if name := t.Configs[msg.LinkNameConfig]; name != nil {
		owner = *name
	}
	for _, link := range r.image().Links() {
		switch {
		case link.Topics[t.Name].State != msg.TopicRewinding:
		case owner == link.Name:
			return nil
		default:
			return msg.Errorf(kerr.PolicyViolation, "topic %s is being rebuilt by the failback of link %s", t.Name, link.Name)
		}
	}
	return r.checkNotClaimed(owner, t.ByLink)
}

// checkNotReversed keeps the partitions of a topic that is about to follow its former copy. With more, it would be copied anew.
func (r *round) checkNotReversed(t *metadata.Topic) error {
	for _, link := range r.image().Links() {
		if entry := link.Topics[t.Name]; entry.ID == t.ID && entry.State != msg.TopicFailedOver {
			return msg.Errorf(kerr.PolicyViolation, "topic %s is part of a switchover or a failback of link %s: add the partitions when "+
				"that is finished, in the cluster that takes the producers", t.Name, link.Name)
		}
	}
	return nil
}
