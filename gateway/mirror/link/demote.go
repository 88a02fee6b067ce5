package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// These steps of a reversal run in the source of the link that is reversed. Here the link is the one in the other direction.

// checkSource checks that this cluster is the source of the handover, and that its link of that name is the reverse one.
func (c *change) checkSource() error {
	switch h := c.Handover; {
	case c.image.ClusterID() != h.Source:
		return rejected("this is cluster %s, and the link's source is %s: check --source-operator", c.image.ClusterID(), h.Source)
	case c.exists() && (c.link.SourceCluster != h.Target || c.link.Settings.Prefix != ""):
		return rejected("the source has another link named %s, so the reverse link can't have that name", c.link.Name)
	}
	return nil
}

func (c *change) demote(ctx context.Context) error {
	if err := c.checkSource(); err != nil {
		return err
	}
	c.out.Changes = []string{}
	if err := c.checkSelection(); err != nil {
		return err
	}
	created := !c.exists()
	if created {
		if err := c.prepareReverse(ctx); err != nil {
			return err
		}
	}
	open, configs, err := c.closeTopics()
	if err != nil {
		return err
	}
	if len(open) > 0 && !created {
		if err := c.checkReverse(ctx); err != nil {
			return rejected("link %s of the source would not work as the reverse link, so nothing was changed; correct it there with "+
				"`troupe link create --replace`: %v", c.link.Name, err)
		}
	}
	if len(open) > 0 {
		if waitsFor := c.unconfirmed(open, 0); waitsFor != "" {
			return rejected("%s; nothing was changed", waitsFor)
		}
		c.say("close to producers in the source: %s", someOf(namesOf(open)))
		if left := c.leftBehind(c.Settings); left != nil {
			c.say("leave open to producers in the source, as the other cluster has no copy: %s", someOf(left))
		}
	}
	if !c.Handover.Planned {
		if err := c.prepareFailback(ctx); err != nil {
			return err
		}
	}
	if created || len(open) > 0 || c.Handover.Planned { // a new version keeps an earlier switchover from reopening the topics
		if err := c.store(ctx, configs); err != nil || c.DryRun || c.out.Pending != "" {
			return err
		}
	}
	if !c.DryRun {
		c.out.Pending, err = c.await(ctx, c.drain)
	}
	return cmp.Or(err, c.checkSelection())
}

// prepareFailback keeps the reverse link from restoring what was revoked here, and names what differs between the clusters.
func (c *change) prepareFailback(ctx context.Context) error {
	following, listed := c.link, map[string]bool{}
	following.Topics = nil
	for _, p := range c.Handover.Topics {
		listed[p.Topic] = true
	}
	i, closeAll, err := c.m.newImporter(ctx, &following, zerolog.Nop())
	if err == nil {
		defer closeAll()
		opened := slices.DeleteFunc(i.Link.Opened(), func(topic string) bool { return listed[topic] }) // these are about to be closed
		i.Link.Opened = func() []string { return opened }
		c.out.Warnings, err = i.PrepareFailback(ctx, func(topic string) bool { return listed[topic] }, c.DryRun)
	}
	if err != nil {
		return rejected("the clusters can't be compared, so the reverse link is not started; run the command again: %v", err)
	}
	if c.DryRun {
		return c.previewRewinds(ctx)
	}
	return nil
}

// prepareReverse describes the paused link from the target, and checks that it will work.
func (c *change) prepareReverse(ctx context.Context) error {
	if err := c.configure(); err != nil {
		return err
	}
	c.link.SourceCluster, c.link.Paused = c.Handover.Target, true
	switch err := c.checkReverse(ctx); {
	case errors.Is(err, importer.ErrUnprotected):
		return rejected("the mode of ACLs is off in the source, so anybody could read there what the reverse link copies, and nothing " +
			"was changed: run `troupe acl mode record` in the source, or add --skip acls to the link with `troupe link create --replace`")
	case err != nil:
		return rejected("the reverse link would not work, so nothing was changed; check --reverse-from and --reverse-config: %v", err)
	}
	c.say("create link %s in the source, from cluster %s", c.link.Name, c.link.SourceCluster)
	return nil
}

// checkReverse checks that the link can read the topics of the handover in the target.
func (c *change) checkReverse(ctx context.Context) error {
	following := *c
	following.link.Topics = nil // a link leaves out those that are closed or open
	planned, notes, err := following.plan(ctx, !c.exists())
	for _, note := range notes {
		c.say("have the reverse link leave out %s", note)
	}
	readable := map[string]bool{}
	for _, p := range planned {
		readable[p.Topic] = p.Unreadable == nil
	}
	for _, p := range c.Handover.Topics {
		if err == nil && !readable[p.Topic] {
			err = fmt.Errorf("it would not copy %s: the link must select it, and its user needs Read and DescribeConfigs on it", p.Topic)
		}
	}
	return err
}

// checkSelection rejects a switchover that would leave behind a topic which the link has not copied yet.
func (c *change) checkSelection() error {
	if left := c.leftBehind(c.Settings); left != nil && c.Handover.Planned {
		return rejected("the link has not copied topic %s yet: try again when `troupe link status` shows it, for which the link's "+
			"user needs Read and DescribeConfigs on it", left[0])
	}
	return nil
}

// leftBehind returns the topics that a link selects, and that are not part of its reversal.
func (c *change) leftBehind(settings *msg.LinkSettings) (left []string) {
	if !c.Handover.Planned && !c.Handover.Whole || settings == nil {
		return nil
	}
	listed, filter := map[string]bool{}, filterOf(settings)
	for _, p := range c.Handover.Topics {
		listed[p.Topic] = true
	}
	for _, t := range c.image.Topics() {
		path := strings.Split(c.image.Overrides(msg.TopicResource, t.Name)[msg.LinkPathConfig], ",")
		returning := linkOf(c.image, t.Name) != "" && slices.Contains(path, c.Handover.Target)
		if !t.Internal && filter.Selects(t.Name) && !filter.SkipsFork(t.Name) && !listed[t.Name] && !returning {
			left = append(left, t.Name)
		}
	}
	return left
}

// closeTopics notes that the topics of the handover are closed, and returns those that were open, with their new configs.
func (c *change) closeTopics() (open []*metadata.Topic, configs []msg.LinkedConfigs, err error) {
	for _, p := range c.Handover.Topics {
		t, exists := c.image.Topic(p.Topic)
		overrides, state := c.image.Overrides(msg.TopicResource, p.Topic), c.link.Topics[p.Topic].State
		origin := originOf(c.Handover, &p)
		switch {
		case state == msg.TopicClosed || state == msg.TopicRewinding:
		case msg.LinkOf(overrides) == c.link.Name && overrides[msg.ImportSourceConfig] == origin: // it follows already
		case c.Handover.Planned && (!exists || t.ID != p.Origin):
			return nil, nil, rejected("topic %s was deleted in the source: delete its copy, or fail it over", p.Topic)
		case !exists:
		case t.Internal || overrides[msg.StoredBatchesConfig] == "true":
			return nil, nil, rejected("topic %s takes no producers in the source either, so the link can't be reversed", p.Topic)
		case len(open) == topicsPerChange && !c.DryRun:
			c.out.Pending = "more topics have to be closed"
		default:
			c.link.Topics[t.Name] = msg.LinkTopic{State: msg.TopicClosed, ID: t.ID, Configs: overrides}
			open, configs = append(open, t), append(configs, msg.LinkedConfigs{ID: t.ID, Configs: copyConfigs(&c.link, origin)})
		}
	}
	return open, configs, nil
}

func originOf(h *linkapi.Handover, p *linkapi.Point) string { return h.Target + "/" + p.ID.String() }

// copyConfigs returns the configs of a topic that a link copies from an original.
func copyConfigs(link *msg.ClusterLink, origin string) map[string]string {
	return map[string]string{msg.StoredBatchesConfig: "true", msg.ImportSourceConfig: origin, msg.LinkNameConfig: link.Name,
		msg.LinkPathConfig: link.SourceCluster}
}

// unconfirmed names a node with replicas of the topics that does not have a version of the link, or returns "". Such a node might lead
// one of them, and take producers.
func (c *change) unconfirmed(topics []*metadata.Topic, version int64) string {
	reports := c.m.gather(msg.AskLink{Name: c.link.Name, Brief: true})
	for _, t := range topics {
		for _, p := range t.Partitions {
			for _, r := range slices.Concat(p.Replicas, p.Target, p.Dropped) {
				if report, responds := reports.byNode[r.Node]; !responds && c.needsAllNodes() {
					return fmt.Sprintf("node %d of %s has a replica of %s, and does not respond: start it, or decommission it",
						r.Node, c.cluster(), t.Name)
				} else if responds && report.Version < version {
					return fmt.Sprintf("node %d of %s does not know yet that %s is closed", r.Node, c.cluster(), t.Name)
				}
			}
		}
	}
	return ""
}

// drain sets the points of the closed topics if their ends are final. Otherwise it says what may still change them.
func (c *change) drain() (waitsFor string, err error) {
	if err := c.load(); err != nil {
		return "", err
	}
	var topics []*metadata.Topic
	topics, c.out.Points = c.closedTopics()
	ends, waitsFor := c.finalEnds(topics)
	for n := range ends {
		c.out.Points[n].Ends = ends[n]
	}
	return waitsFor, nil
}

// closedTopics returns the topics of the handover that are closed here, with their points.
func (c *change) closedTopics() (topics []*metadata.Topic, points []linkapi.Point) {
	for _, p := range c.Handover.Topics {
		if t, exists := c.image.Topic(p.Topic); exists && c.link.Topics[p.Topic].State == msg.TopicClosed {
			topics, points = append(topics, t), append(points, p)
		}
	}
	return topics, points
}

// finalEnds returns the ends of closed topics, or what may still change them.
func (c *change) finalEnds(topics []*metadata.Topic) (ends [][]int64, waitsFor string) {
	if waitsFor = c.unconfirmed(topics, c.link.Version); waitsFor != "" {
		return nil, waitsFor
	}
	positions, err := c.m.positions(topics)
	if err != nil {
		return nil, fmt.Sprintf("a partition of %s does not respond: %v", c.cluster(), err)
	}
	for n, t := range topics {
		for p, at := range positions[n] {
			if !at.Sealed {
				return nil, fmt.Sprintf("%s:%d has writes in flight", t.Name, p)
			}
			if len(at.Open) > 0 {
				return nil, fmt.Sprintf("%s:%d has an open transaction of producer %d; `troupe txn list` in %s shows it", t.Name, p,
					at.Open[0].ProducerID, c.cluster())
			}
		}
		ends = append(ends, endsOf(positions[n]))
	}
	return ends, ""
}

// cluster names this cluster for the operator who closes its topics. The command of a reversal goes to the other one.
func (c *change) cluster() string {
	if c.Handover != nil && !strings.HasPrefix(c.link.Name, linkapi.WayBackPrefix) {
		return "the source"
	}
	return "this cluster"
}

func (c *change) reopen(ctx context.Context) error {
	if err := c.checkSource(); err != nil || !c.exists() {
		return err
	}
	if c.link.Version != c.Handover.Version {
		return rejected("link %s was changed meanwhile, maybe by another switchover", c.link.Name)
	}
	var names []string
	var configs []msg.LinkedConfigs
	for _, p := range c.Handover.Topics {
		if c.link.Topics[p.Topic].State != msg.TopicClosed {
			continue
		}
		if len(names) == topicsPerChange {
			c.out.Pending = "more topics have to be opened"
			break
		}
		names, configs = append(names, p.Topic), append(configs, c.reopenTopic(p.Topic))
	}
	unused := c.link.Paused && len(c.link.Topics) == 0 && len(copiesOf(c.image, &c.link)) == len(names)
	if len(names) > 0 {
		c.say("open to producers in the source again: %s", someOf(names))
	} else if !unused {
		return nil
	}
	return c.decide(ctx, msg.AlterLink{Link: c.link, Delete: unused, Topics: configs})
}

// follow lets closed topics follow the target. Those that have more than the target's points are left to the coordinator (rewind.go).
func (c *change) follow(ctx context.Context) (err error) {
	if err := c.checkSource(); err != nil {
		return err
	}
	if c.out.Pending, err = c.await(ctx, c.drain); err != nil || c.out.Pending != "" {
		return err
	}
	for _, p := range c.Handover.Topics {
		if _, exists := c.image.Topic(p.Topic); exists && linkOf(c.image, p.Topic) != c.link.Name {
			return rejected("topic %s was opened here meanwhile, so BOTH CLUSTERS TAKE PRODUCERS: choose the one that keeps them, and run "+
				"`troupe link failback` there", p.Topic)
		}
	}
	if err := c.forgetOffsets(ctx, c.out.Points); err != nil {
		return err
	}
	rewinds := c.planRewinds(ctx, c.out.Points)
	lost := c.lostOffsets(ctx, rewinds)
	c.out.Warnings = append(c.out.Warnings, lost...)
	c.out.Changes, c.out.LeftBehind = []string{}, c.leftBehind(&c.link.Settings)
	for _, p := range c.out.Points {
		shared, isRewound := rewinds[p.Topic]
		if !isRewound {
			delete(c.link.Topics, p.Topic)
			continue
		}
		entry := c.link.Topics[p.Topic]
		entry.Shared = shared
		entry.State, entry.Origin, entry.Fork = msg.TopicRewinding, originOf(c.Handover, &p), auth.FailbackForkName(p.Topic)
		c.link.Topics[p.Topic] = entry
	}
	if len(c.out.Points) == 0 && !c.link.Paused && !c.link.FailedOver {
		return nil
	}
	c.link.Paused, c.link.FailedOver = false, false
	c.say("start link %s in the former source", c.link.Name)
	return c.store(ctx, nil)
}

// forgetOffsets keeps a failover from setting groups back to what the link has noted before these topics took producers.
func (c *change) forgetOffsets(ctx context.Context, closed []linkapi.Point) error {
	topics := map[string]bool{}
	for _, p := range closed {
		topics[p.Topic] = true
	}
	return c.m.withStandby(&c.link, func(s *importer.Standby) error { return s.ForgetOffsets(ctx, topics) })
}

// planRewinds returns the closed topics that have more than the target's points, with the offsets to which they return, or nil for those
// that are copied anew. closed has their ends here.
func (c *change) planRewinds(ctx context.Context, closed []linkapi.Point) map[string][]int64 {
	shared, rewinds := map[string][]int64{}, map[string][]int64{}
	for _, p := range c.Handover.Topics {
		shared[p.Topic] = p.Ends
	}
	if !c.Handover.Planned {
		c.dropDiverged(ctx, closed, shared)
	}
	for _, p := range closed {
		entry := c.link.Topics[p.Topic]
		if entry.ID == p.Origin && isPrefix(shared[p.Topic], p.Ends) {
			entry.Shared = shared[p.Topic]
		}
		if entry.Shared == nil || !slices.Equal(entry.Shared, p.Ends) {
			rewinds[p.Topic] = entry.Shared
		}
	}
	return rewinds
}

// previewRewinds checks the rewinds in a dry run, in which the topics may still grow.
func (c *change) previewRewinds(ctx context.Context) error {
	topics, points := c.closedTopics()
	positions, err := c.m.positions(topics)
	if err != nil {
		return c.checkLosses([]string{fmt.Sprintf(unknownLostOffsets, err)})
	}
	for n := range points {
		points[n].Ends = endsOf(positions[n])
	}
	return c.checkLosses(c.lostOffsets(ctx, c.planRewinds(ctx, points)))
}

const unknownLostOffsets = "groups that the link does not copy lose their offsets in the topics that the former source rewinds, and " +
	"can't be looked up; check them there with `troupe group list`: %v"

// lostOffsets names the offsets that rewinds delete, in groups that the reverse link leaves out. It warns of those that other groups lose,
// since the other cluster lacks them: they belong to what the failover has lost.
func (c *change) lostOffsets(ctx context.Context, rewinds map[string][]int64) (losses []string) {
	if len(rewinds) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout) // a command waits for the step
	defer cancel()
	following := c.link
	following.Topics = nil
	var groups []importer.OwnGroup
	i, closeAll, err := c.m.newImporter(ctx, &following, zerolog.Nop())
	if err == nil {
		defer closeAll()
		groups, err = i.OwnGroups(ctx, slices.Collect(maps.Keys(rewinds)))
	}
	for _, g := range groups {
		if text := describeLostOffsets(g, "the former source", rewinds); g.Uncopied {
			losses = append(losses, text)
		} else {
			c.out.Warnings = append(c.out.Warnings, text)
		}
	}
	if err != nil {
		losses = append(losses, fmt.Sprintf(unknownLostOffsets, err))
	}
	return losses
}

// isPrefix reports whether the same partitions end no later in a than in b.
func isPrefix(a, b []int64) bool {
	for p := range min(len(a), len(b)) {
		if a[p] < 0 || a[p] > b[p] {
			return false
		}
	}
	return len(a) == len(b)
}
