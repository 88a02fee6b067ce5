package waves

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// isScheduler reports whether a group or a transactional id is that of delayed delivery, and so of no application.
func isScheduler(name string) bool { return strings.HasPrefix(name, msg.DelayGroupPrefix) }

// checkDelays keeps a staging topic and its target together while records are pending in the source. Without the staging topic, they would
// never arrive here. Without the target, they would arrive by its copy, and again after its move. If both move, both
// clusters deliver them, since a move changes nothing in the source.
func (a *arrival) checkDelays(ctx context.Context) (obstacles []string, _ error) {
	opens := func(topic string) bool { return slices.Contains(a.usage.Topics, topic) && !a.wasOpened(topic) }
	stays := func(topic string) bool {
		return !slices.Contains(a.usage.Topics, topic) && a.remains(resource{name: topic})
	}
	for _, staging := range sortedKeys(a.topics) {
		target := a.topics[staging].DelayTarget
		if _, exists := a.topics[target]; !exists || !opens(staging) && !(opens(target) && stays(staging)) {
			continue
		}
		switch pending, err := a.importer.HasPending(ctx, a.topics[staging].Source); {
		case err != nil:
			return nil, err
		case !pending:
		case stays(staging) || stays(target):
			obstacles = append(obstacles, fmt.Sprintf("delayed records are pending in the source's %s: wait for their delivery, or move "+
				"both topics with --topic %s --topic %[1]s", staging, target))
		case !a.AcceptLoss:
			obstacles = append(obstacles, a.unlessAccepted(fmt.Sprintf("delayed records are pending in the source's %s, and both clusters "+
				"would deliver them: wait for their delivery", staging))...)
		default:
			if err := a.warnOfPending(ctx, staging, target); err != nil {
				return nil, err
			}
		}
	}
	return obstacles, nil
}

func (a *arrival) warnOfPending(ctx context.Context, staging, target string) error {
	a.warn("delayed records are pending in %s, and the source delivers them to its own %s, too: remove %s from %[1]s there after the "+
		"move, or a way back needs --force and repeats them", staging, target, msg.DelayTargetConfig)
	if len(a.following([]string{staging})) == 0 { // check names it
		return nil
	}
	here, err := kafkaclient.ConfigsOfTopic(ctx, a.here.admin, staging)
	if err != nil {
		return fmt.Errorf("describing topic %s in this cluster: %w", staging, err)
	}
	if topicLimits(here).text(msg.DelayTargetConfig) == "" {
		a.warn("this cluster delivers the delayed records of %s only once you set %s=%s on it, and %s=%[1]s on %[3]s", staging,
			msg.DelayTargetConfig, target, msg.DelaySourceConfig)
	}
	return nil
}
