package link

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// The coordinator looks after the offsets of groups here also while no importer runs.

// renewOffsets keeps the copied offsets from expiring while the link is paused, or has not reached its source since it has started.
func (r *runner) renewOffsets(ctx context.Context, link *msg.ClusterLink) {
	if link.FailedOver || strings.HasPrefix(link.Name, linkapi.WayBackPrefix) || slices.Contains(link.Settings.Skip, "groups") {
		return
	}
	m := r.manager
	isDue := func() bool {
		i := r.importer.Load()
		return m.coordinates() && (i == nil || !i.RenewsOffsets())
	}
	for clock.Sleep(ctx, m.clock, requestTimeout) { // an importer that starts gets the time to take over
		var err error
		if isDue() {
			err = m.withStandby(link, func(s *importer.Standby) error {
				for ok := true; ok && isDue(); ok = clock.Sleep(ctx, m.clock, s.RenewalPause()) {
					if err := s.RenewOffsets(ctx); err != nil {
						return fmt.Errorf("renewing the offsets of groups: %w", err)
					}
					r.setProblem("renewal", nil)
				}
				return nil
			})
		}
		if ctx.Err() == nil {
			r.setProblem("renewal", err)
		}
	}
}

// setBack gives groups the source's offsets in the topics that a failover has opened, and returns the groups that had others.
func (m *Manager) setBack(ctx context.Context, link *msg.ClusterLink) (changed []string, err error) {
	opened := openedByFailover(m.image(), link)
	if len(opened) == 0 {
		return nil, nil
	}
	err = m.withStandby(link, func(s *importer.Standby) (err error) {
		changed, err = s.SetBack(ctx, opened)
		return err
	})
	return changed, err
}

func openedByFailover(image *metadata.Image, link *msg.ClusterLink) map[string]msg.LinkTopic {
	opened := maps.Clone(link.Topics)
	maps.DeleteFunc(opened, func(name string, t msg.LinkTopic) bool {
		return t.FailoverTime == 0 || stateOf(image, link, name) != msg.TopicFailedOver
	})
	return opened
}

// setGroupsBack is the first attempt, which a failover makes before it responds.
func (c *change) setGroupsBack(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	changed, err := c.m.setBack(ctx, &c.link)
	if changed != nil {
		c.say("set back to the offsets of the source: group %s", importer.SomeOf(changed))
	}
	if err != nil {
		c.out.Warnings = append(c.out.Warnings, fmt.Sprintf("groups that a test has advanced here are set back when they respond; "+
			"start them once `troupe link status` shows no problem: %v", err))
	}
}

// setGroupsBack repeats that attempt until all groups have responded.
func (r *runner) setGroupsBack(ctx context.Context, link *msg.ClusterLink) {
	m := r.manager
	for len(openedByFailover(m.image(), link)) > 0 && clock.Sleep(ctx, m.clock, retryPause) {
		if !m.coordinates() {
			r.setProblem("offsets", nil)
			continue
		}
		changed, err := m.setBack(ctx, link)
		if changed != nil {
			r.log.Info().Str("groups", importer.SomeOf(changed)).Msg("set groups back to the offsets of the source after a failover")
		}
		if ctx.Err() == nil {
			r.setProblem("offsets", err)
		}
		if err == nil {
			return
		}
	}
}
