package link

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// stateOf returns why a link does not copy into a topic, or "". What it has noted of a topic ends when that is deleted.
func stateOf(image *metadata.Image, link *msg.ClusterLink, name string) msg.LinkTopicState {
	entry := link.Topics[name]
	if t, exists := image.Topic(name); entry.State == msg.TopicRewinding || exists && t.ID == entry.ID {
		return entry.State
	}
	return ""
}

// copiesOf returns the topics that a link copies into.
func copiesOf(image *metadata.Image, link *msg.ClusterLink) (copies []*metadata.Topic) {
	for _, t := range image.Topics() {
		if linkOf(image, t.Name) == link.Name && stateOf(image, link, t.Name) == "" {
			copies = append(copies, t)
		}
	}
	return copies
}

func (m *Manager) find(name string) (*metadata.Image, *msg.ClusterLink, error) {
	image := m.image()
	link, exists := image.Link(name)
	if !exists {
		return image, nil, msg.Errorf(kerr.ResourceNotFound,
			"this cluster has no link %q: a link belongs to the cluster that it copies to, and `troupe link list` shows them", name)
	}
	return image, link, nil
}

// List implements linkapi.Manager.
func (m *Manager) List(context.Context) []linkapi.Status {
	image := m.image()
	all := make([]linkapi.Status, len(image.Links()))
	var work sync.WaitGroup
	for n, link := range image.Links() {
		work.Go(func() { all[n] = *m.statusOf(image, link) })
	}
	work.Wait()
	return all
}

// Status implements linkapi.Manager.
func (m *Manager) Status(ctx context.Context, name string) (*linkapi.Status, error) {
	image, link, err := m.find(name)
	if err != nil {
		return nil, err
	}
	s := m.statusOf(image, link)
	s.Warnings = append(s.Warnings, m.gapWarnings(ctx, image, link)...)
	m.addConsumers(ctx, link, s)
	m.markMoved(ctx, link, s)
	return s, nil
}

// statusOf asks all nodes.
func (m *Manager) statusOf(image *metadata.Image, link *msg.ClusterLink) *linkapi.Status {
	r := m.gather(msg.AskLink{Name: link.Name})
	s := &linkapi.Status{Name: link.Name, Version: link.Version, Cluster: image.ClusterID(), SourceCluster: link.SourceCluster,
		Settings: link.Settings, Level: image.Level(), Problems: []string{}}
	var coordinator msg.LinkReport
	for _, report := range r.byNode {
		if s.Problems = append(s.Problems, report.Problems...); report.Coordinates {
			coordinator = report
		}
		if age := report.TopicsAge; age != nil && (s.TopicsAgeSeconds == nil || age.Seconds() < *s.TopicsAgeSeconds) {
			s.TopicsAgeSeconds = new(age.Seconds())
		}
	}
	for node, err := range r.silent {
		s.Problems = append(s.Problems, fmt.Sprintf("node %d does not report on the link: %v", node, err))
	}
	slices.Sort(s.Problems)
	s.Problems, s.Skipped = slices.Compact(s.Problems), coordinator.Skipped
	s.Warnings = slices.Concat(coordinator.Warnings, certificateWarnings(link, m.clock.Now()))
	s.Topics = topicsOf(image, link, r.progress(), &coordinator)
	for _, f := range link.Forks {
		if _, exists := image.Topic(f.Fork); exists {
			s.Forks = append(s.Forks, f)
		}
	}
	switch {
	case link.FailedOver:
		s.State = linkapi.FailedOver
	case link.Paused:
		s.State = linkapi.Paused
	case s.Has(linkapi.Failed):
		s.State = linkapi.Failed
	default:
		s.State = linkapi.Following
	}
	return s
}

func topicsOf(image *metadata.Image, link *msg.ClusterLink, progress map[place]msg.CopyProgress,
	coordinator *msg.LinkReport) []linkapi.TopicStatus {
	all, listed, prefix := []linkapi.TopicStatus{}, map[string]bool{}, link.Settings.Prefix
	for _, t := range copiesOf(image, link) {
		source := strings.TrimPrefix(t.Name, prefix)
		s := describeTopic(image, t.Name, linkapi.Following)
		addProgress(&s, source, progress)
		if s.Failure = cmp.Or(coordinator.Failures[source], s.Failure); s.Failure != "" {
			s.State = linkapi.Failed
		}
		all, listed[source] = append(all, s), true
	}
	for name, entry := range link.Topics {
		if stateOf(image, link, name) == "" {
			continue
		}
		source := strings.TrimPrefix(name, prefix)
		s := describeTopic(image, name, linkapi.State(entry.State))
		if entry.State == msg.TopicFailedOver {
			s.FailoverOffsets = entry.Shared
			if returned, reachable := coordinator.Returned[source]; reachable {
				s.Source = &returned
			}
		}
		all, listed[source] = append(all, s), true
	}
	for source, failure := range coordinator.Failures {
		if !listed[source] {
			all = append(all, linkapi.TopicStatus{Topic: prefix + source, State: linkapi.Failed, Failure: failure})
		}
	}
	slices.SortFunc(all, func(a, b linkapi.TopicStatus) int { return cmp.Compare(a.Topic, b.Topic) })
	return all
}

func describeTopic(image *metadata.Image, name string, state linkapi.State) linkapi.TopicStatus {
	s := linkapi.TopicStatus{Topic: name, State: state}
	if t, exists := image.Topic(name); exists {
		s.ID, s.Partitions = t.ID, len(t.Partitions)
		_, origin, _ := strings.Cut(image.Overrides(msg.TopicResource, name)[msg.ImportSourceConfig], "/")
		_ = s.Origin.UnmarshalText([]byte(origin)) // it stays zero, which matches no topic
	}
	return s
}

// addProgress sums up the partitions of a topic. Its lag is unknown if that of one is.
func addProgress(s *linkapi.TopicStatus, source string, progress map[place]msg.CopyProgress) {
	records, seconds, counted, timed := int64(0), 0.0, true, true
	for p := range int32(s.Partitions) {
		c, known := progress[place{source, p}]
		counted, timed = counted && known && isLagKnown(&c), timed && known && c.Behind >= 0
		records, seconds = records+lagOf(&c), max(seconds, c.Behind.Seconds())
		s.OpenTransaction, s.Failure = s.OpenTransaction || c.Open, cmp.Or(s.Failure, c.Failure)
	}
	if counted {
		s.LagRecords = &records
	}
	if timed {
		s.LagSeconds = &seconds
	}
}

// longestSilence is well above the time for which a fetch waits at the source.
const longestSilence = 3 * time.Second

// isLagKnown reports whether the source has lately told its end. A copy that lacks nothing falls behind only while the source is silent.
// A failed partition may have diverged, and then its end does not tell what it lacks.
func isLagKnown(c *msg.CopyProgress) bool {
	return c.Failure == "" && !c.Stale && !c.Unheard && (lagOf(c) > 0 || c.Behind <= longestSilence)
}

func lagOf(c *msg.CopyProgress) int64 { return max(c.End-max(c.Next, c.Start), 0) }
