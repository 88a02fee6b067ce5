package streams

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// checkRepartitionTopics rejects a start that would lose records, since their input offsets are committed, and their repartition topic is
// deleted or no longer read. The task's last commit names those topics, also one of which the group has no offsets, or has lost them.
func (s *session) checkRepartitionTopics(t *ownedTask) error {
	if s.groupOffsets == nil {
		if err := s.loadGroupOffsets(); err != nil {
			return err
		}
		if err := s.checkGroup(); err != nil {
			return err
		}
	}
	return s.checkRoute(t)
}

func (s *session) checkRoute(t *ownedTask) error {
	for _, field := range t.before.route {
		if slices.Contains(t.route, field) || s.checkedRoute[field] {
			continue
		}
		s.checkedRoute[field] = true
		if err := s.checkFormerRoute(field); err != nil {
			return err
		}
	}
	return nil
}

// checkGroup finds repartition topics whose inputs have left the topology, too, and those that another application has had first.
func (s *session) checkGroup() error {
	for _, in := range s.topology.sources {
		if in.feeder != nil && s.groupOffsets[in.topic] == nil {
			if err := checkOwner(s.base, s.app.client, s.topology.name, in.topic); err != nil {
				return err
			}
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(s.groupOffsets)) {
		rest, hasPrefix := strings.CutPrefix(topic, s.topology.name+"-")
		if step, hasSuffix := strings.CutSuffix(rest, repartitionSuffix); hasPrefix && hasSuffix && !s.topology.hasSource(topic) {
			if err := s.checkDrained(step, topic); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *session) loadGroupOffsets() error {
	group, err := s.app.client.Admin().Group(s.base, s.topology.name)
	if errors.Is(err, client.ErrUnknownGroup) {
		err = fmt.Errorf("the node has not heard of group %s yet", s.topology.name)
	}
	if err != nil {
		return sendError{err}
	}
	s.setGroupOffsets(group)
	return nil
}

func (s *session) setGroupOffsets(group client.GroupInfo) {
	s.groupOffsets = map[string]map[int32]int64{}
	for tp, offset := range group.Committed {
		if s.groupOffsets[tp.Topic] == nil {
			s.groupOffsets[tp.Topic] = map[int32]int64{}
		}
		s.groupOffsets[tp.Topic][tp.Partition] = offset
	}
}

func (s *session) checkFormerRoute(field string) error {
	step, _, _ := strings.Cut(field, "=")
	topic := s.topology.internalTopic(step, repartitionSuffix)
	switch survives, err := s.survives(step, topic, field); {
	case err != nil && !errors.Is(err, client.ErrUnknownTopic):
		return sendError{err}
	case !survives:
		return s.rejectLoss(step, "topic "+topic+" was deleted, and may have had unprocessed records",
			"reset the application to process its inputs again")
	case s.topology.hasSource(topic):
		return nil
	}
	if err := s.loadGroupOffsets(); err != nil {
		return err
	}
	return s.checkDrained(step, topic)
}

// survives reports whether a topic is the one of a route's field, or its copy from a link, an import or a backup. One that was created
// again is empty, since no task writes to it before this check.
func (s *session) survives(step, topic, field string) (bool, error) {
	details, err := clientinternal.DescribeTopic(s.base, s.app.client, topic)
	if err != nil || routeField(step, details.ID) == field || details.Configs["import.source"] != "" {
		return err == nil, err
	}
	ends, err := s.app.client.Admin().Offsets(s.base, topic, client.Latest())
	return slices.ContainsFunc(slices.Collect(maps.Values(ends)), func(end int64) bool { return end > 0 }), err
}

// checkDrained reads the topic, since offsets don't tell records from transaction markers and aborted ones.
func (s *session) checkDrained(step, topic string) error {
	ends, err := s.app.client.Admin().Offsets(s.base, topic, client.Latest())
	if errors.Is(err, client.ErrUnknownTopic) {
		return nil
	} else if err != nil {
		return sendError{err}
	}
	// A committed offset may lie outside the log, which a consumer would report.
	starts, err := s.app.client.Admin().Offsets(s.base, topic, client.AtOffsets(s.groupOffsets[topic]))
	if err != nil {
		return sendError{err}
	}
	stable := true
	rest := s.app.client.Consumer(topic, client.From(client.AtOffsets(starts)), client.ReadCommitted(), client.UntilEnd(),
		client.EndAtOpenTransactions(),
		clientinternal.OnEndOffset(func(partition int32, end int64) { stable = stable && end >= ends[partition] }))
	for m, err := range rest.Messages(s.base) {
		if err != nil {
			return sendError{err}
		}
		if stampOf(&m).isMark {
			continue
		}
		return s.rejectLoss(step, "topic "+topic+" has unprocessed records, and the topology no longer reads it",
			"run a topology with the step "+step+" until that topic is drained")
	}
	if !stable {
		return sendError{fmt.Errorf("topic %s, which the topology no longer reads, has an open transaction", topic)}
	}
	return s.base.Err()
}

func (s *session) rejectLoss(step, problem, remedy string) error {
	if !slices.Contains(s.discarded, step) {
		return fmt.Errorf("%s: %s, or give the records up with the option DiscardRepartitioned(%q)", problem, remedy, step)
	}
	if s.isChecked {
		s.lossLog.Warn("records are given up because of DiscardRepartitioned: "+problem, "step", step)
	}
	return nil
}
