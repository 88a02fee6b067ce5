package client

import (
	"context"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/queue"
)

const deadLetterTopic = configs.DeadLetterTopic

func (b *memoryBackend) groupConfigs(_ context.Context, _, group string) (map[string]string, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if g := b.shareGroups[group]; g != nil {
		return maps.Clone(g.configs), nil
	}
	return map[string]string{}, nil
}

func (b *memoryBackend) setGroupConfigs(_ context.Context, operation, group string, changes map[string]string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	overrides := memoryOverrides{b.Memory}
	after := withChanges(overrides.Overrides(msg.GroupResource, group), changes)
	if err := checkConfigs(operation, msg.GroupResource, after); err != nil {
		return err
	}
	if topic := configs.TopicNamedBy(changes[configs.DeadLetterTopic]); topic != "" {
		if err := memoryNode.CheckDeadLetterTopic(overrides, topic, false); err != nil {
			return errorf(kerr.InvalidConfig, "%s: invalid config %s: %v", operation, configs.DeadLetterTopic, err)
		}
	}
	if changes[configs.DeadLetterPrincipal] != "" && configs.TopicNamedBy(after[configs.DeadLetterTopic]) == "" {
		return errorf(kerr.InvalidConfig, "%s: %s has no effect without %s: set both", operation, configs.DeadLetterPrincipal,
			configs.DeadLetterTopic)
	}
	g := b.shareGroup(group)
	g.configs = after
	g.parsed = memoryNode.ShareGroup(overrides, group)
	b.notifyChange()
	return nil
}

func (t *memoryTopic) acceptsDeadLetters() bool { return t.isEnabled(configs.AcceptsDeadLetters) }

func (g *memoryShareGroup) settings() queue.Settings {
	c := g.parsed
	return queue.Settings{Lock: c.Lock, MaxLocks: c.MaxLocks, DeliveryLimit: c.DeliveryLimit, Backoff: c.Backoff, MaxBackoff: c.MaxBackoff,
		Ordered: c.Ordered, DeadLetters: c.DeadLetters != "", Renews: c.Renews}
}

// start returns where the group begins in a partition that it has never read.
func (g *memoryShareGroup) start(now time.Time) Start {
	switch {
	case g.parsed.Earliest:
		return Earliest()
	case g.parsed.Back > 0:
		return AtTime(now.Add(-g.parsed.Back))
	}
	return Latest()
}
