package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/queue"
)

const deadLetterTopic = "errors.deadletterqueue.topic.name"

// shareConfigs are the configs that were set for a share group of a Memory.
type shareConfigs map[string]string

// shareNumbers has the numeric configs of groups, with the default of a cluster and the range that one can be configured to allow. Those
// without a default have no effect in a Memory.
var shareNumbers = map[string]struct{ otherwise, least, limit int }{
	"share.record.lock.duration.ms":    {30_000, 1000, 43_200_000},
	"share.partition.max.record.locks": {2000, 100, 10_000},
	"share.delivery.count.limit":       {5, 2, 250},
	"share.retry.backoff.ms":           {0, 0, 86_400_000},
	"share.retry.backoff.max.ms":       {300_000, 0, 86_400_000},
	"share.heartbeat.interval.ms":      {least: 1, limit: math.MaxInt32},
	"share.session.timeout.ms":         {least: 1, limit: math.MaxInt32},
	"share.assignment.interval.ms":     {limit: math.MaxInt32},
	"consumer.heartbeat.interval.ms":   {least: 1, limit: math.MaxInt32},
	"consumer.session.timeout.ms":      {least: 1, limit: math.MaxInt32},
	"consumer.assignment.interval.ms":  {limit: math.MaxInt32},
}

// shareChoices has the configs that have one of a few values.
var shareChoices = map[string][]string{
	"share.auto.offset.reset":                   {"latest", "earliest"},
	"share.isolation.level":                     {"read_uncommitted", "read_committed"},
	"share.ordering":                            {"none", "key"},
	"share.renew.acknowledge.enable":            {"true", "false"},
	"errors.deadletterqueue.copy.record.enable": {"false", "true"},
}

func (b *memoryBackend) groupConfigs(_ context.Context, _, group string) (map[string]string, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if g := b.shareGroups[group]; g != nil {
		return maps.Clone(g.configs), nil
	}
	return map[string]string{}, nil
}

func (b *memoryBackend) setGroupConfigs(_ context.Context, operation, group string, configs map[string]string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		if err := b.checkGroupConfig(name, configs[name]); err != nil {
			return errorf(kerr.InvalidConfig, "%s: invalid config %s: %v", operation, name, err)
		}
	}
	maps.Copy(b.shareGroup(group).configs, configs)
	b.notifyChange()
	return nil
}

func (m *Memory) checkGroupConfig(name, value string) error {
	if strings.HasSuffix(name, ".enable") {
		value = strings.ToLower(value)
	}
	number, isNumber := shareNumbers[name]
	_, isDuration := parseResetDuration(value)
	switch choices := shareChoices[name]; {
	case isNumber:
		if n, err := strconv.Atoi(value); err != nil || n < number.least || n > number.limit {
			return fmt.Errorf("got %q, want an integer from %d to %d", value, number.least, number.limit)
		}
	case name == deadLetterTopic:
		if t := m.topics[value]; value != "" && (t == nil || !t.acceptsDeadLetters() || !strings.HasPrefix(value, "dlq.")) {
			return fmt.Errorf("got %q, want a topic that begins with dlq. and has errors.deadletterqueue.group.enable=true", value)
		}
	case choices == nil:
		return errors.New("a Memory has no such config")
	case !slices.Contains(choices, value) && (name != "share.auto.offset.reset" || !isDuration):
		return fmt.Errorf("got %q, want %s", value, strings.Join(choices, " or "))
	}
	return nil
}

func (t *memoryTopic) acceptsDeadLetters() bool {
	return strings.EqualFold(t.configs["errors.deadletterqueue.group.enable"], "true")
}

func (c shareConfigs) settings() queue.Settings {
	number := func(name string) int {
		if n, err := strconv.Atoi(c[name]); err == nil {
			return n
		}
		return shareNumbers[name].otherwise
	}
	duration := func(name string) time.Duration { return time.Duration(number(name)) * time.Millisecond }
	return queue.Settings{
		Lock: duration("share.record.lock.duration.ms"), MaxLocks: number("share.partition.max.record.locks"),
		DeliveryLimit: number("share.delivery.count.limit"), Backoff: duration("share.retry.backoff.ms"),
		MaxBackoff: duration("share.retry.backoff.max.ms"), Ordered: c["share.ordering"] == "key", DeadLetters: c[deadLetterTopic] != "",
		Renews: !strings.EqualFold(c["share.renew.acknowledge.enable"], "false"),
	}
}

// start returns where the group begins in a partition that it has never read.
func (c shareConfigs) start(now time.Time) Start {
	reset := c["share.auto.offset.reset"]
	if back, ok := parseResetDuration(reset); ok {
		return AtTime(now.Add(-back))
	} else if reset == "earliest" {
		return Earliest()
	}
	return Latest()
}

var resetDuration = regexp.MustCompile(`^by_duration:(?i:P(?:(\d{1,5})D)?(?:T(?:(\d{1,6})H)?(?:(\d{1,7})M)?(?:(\d{1,9}(?:\.\d+)?)S)?)?)$`)

// parseResetDuration parses by_duration: with an ISO 8601 duration.
func parseResetDuration(value string) (back time.Duration, ok bool) {
	parts := resetDuration.FindStringSubmatch(value)
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
		if parts != nil && parts[i+1] != "" {
			n, _ := strconv.ParseFloat(parts[i+1], 64) // the expression has checked it
			back, ok = back+time.Duration(n*float64(unit)), true
		}
	}
	return back, ok
}
