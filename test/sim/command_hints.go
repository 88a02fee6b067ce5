package sim

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// A hint names a cause only if the run has evidence of it. For an application that can't be tested, it may state what the search
// expects. A finding has its story, so it needs no guess.

func formatHint(hint string) string {
	if hint == "" {
		return ""
	}
	return "\nhint: " + hint
}

func (s *commandStage) instance(name string) *commandInstance {
	all := s.started()
	return all[slices.IndexFunc(all, func(i *commandInstance) bool { return i.name == name })]
}

func (s *commandStage) quoteOutput(instance string) string {
	return s.instance(instance).printed.quote(instance)
}

// printedCauses are the errors that an application's own messages prove.
var printedCauses = []struct {
	pattern *regexp.Regexp
	advice  string
}{
	{regexp.MustCompile(`(?i)address (already )?in use|EADDRINUSE|port \d+ (is|was) already in use`),
		"Several instances run at once, so each needs its own ports. TROUPE_SIM_INSTANCE has its name"},
	{regexp.MustCompile(`(?i)database is locked|lock (wait )?timeout`),
		"A paused or slow instance keeps its locks: wait longer for them, and report outside of the transaction"},
	{regexp.MustCompile(`(?i)(unknown|unexpected) magic byte`), "It expects records with a schema: pass that with --schema"},
	{regexp.MustCompile(`DeserializationException|JSONDecodeError`), "Pass records in its format with --samples"},
}

// findCause returns what the instance's messages or requests say about its failure, or "".
func (i *commandInstance) findCause() string {
	for _, c := range printedCauses {
		if found := c.pattern.FindString(i.printed.quote(i.name)); found != "" {
			return fmt.Sprintf("%s has printed %q. %s", i.name, found, c.advice)
		}
	}
	if topic := i.missingTopic.Load(); topic != nil {
		return fmt.Sprintf("%s has requested the topic %s, which does not exist. Name it with another --topic, or create it in --reset",
			i.name, *topic)
	}
	return ""
}

func (i *commandInstance) sawTopic(name *string, code int16) {
	if code == kerr.UnknownTopicOrPartition.Code {
		i.missingTopic.Store(name)
	} else if missing := i.missingTopic.Load(); missing != nil && name != nil && *missing == *name {
		i.missingTopic.CompareAndSwap(missing, nil)
	}
}

func (i *commandInstance) sawTopics(response kmsg.Response) {
	switch r := response.(type) {
	case *kmsg.MetadataResponse:
		for _, t := range r.Topics {
			i.sawTopic(t.Topic, t.ErrorCode)
		}
	case *kmsg.DescribeTopicPartitionsResponse:
		for _, t := range r.Topics {
			i.sawTopic(t.Topic, t.ErrorCode)
		}
	}
}

const bootstrapHint = "the application must take the brokers' address from KAFKA_BOOTSTRAP_SERVERS. To pass it otherwise, write " +
	"{{bootstrap}} in an argument or in --env"

func (i *commandInstance) explainLateStart() string {
	problem, hint := "has not connected", ""
	if i.connected.Load() {
		problem = "has connected, but has neither joined a group nor fetched"
	} else if !slices.ContainsFunc(i.stage.started(), func(i *commandInstance) bool { return i.connected.Load() }) {
		hint = bootstrapHint
	}
	return fmt.Sprintf("instance %s %s within %v (--progress-timeout)%s%s", i.name, problem, i.trial.app.ProgressTimeout,
		i.printed.quote(i.name), formatHint(cmp.Or(i.findCause(), hint)))
}

func (s *commandStage) explainSilence() string {
	c := &s.command
	all, _, history := s.trial.records.snapshot()
	problem, hint := "receives records, and reports none", "after each record, print "+reportFormat+" on standard output, and flush it. "+
		"Or name the topic of the results with --output, or a query of the database with --stored"
	switch {
	case len(history) > 0:
		problem, hint = "writes only dead letters", "pass records that it accepts with --samples"
	case !s.trial.delivered.Load():
		problem = "has received no record of " + strings.Join(c.topics(), " or ")
		hint = "--topic must name a topic that the application reads from its beginning. Each run begins at offset 0, after --reset"
	case c.Output != "":
		problem = "receives records, and no result appears in " + c.Output
		hint = "each result must contain its record's id, such as rec-00017, and its transaction must be committed"
	case c.Stored != "":
		problem, hint = "receives records, and --stored prints none", storedHint
	}
	if topic, ok := s.strayWrites.Load(all[0].id); ok {
		problem += fmt.Sprintf(", but it writes them to %s", topic)
	}
	if unusable := s.unusable.Load(); unusable != nil {
		problem += ": " + *unusable
	}
	i := s.started()[0]
	return "the application " + problem + i.printed.quote(i.name) + formatHint(cmp.Or(i.findCause(), hint))
}

const storedHint = "--stored must print a line with the id of each stored record, such as rec-00017"

// suggestCause returns the hint for a finding, or "".
func (s *commandStage) suggestCause(f finding) string {
	switch f.guarantee {
	case noCrash, membership:
		return s.instance(f.instance).findCause()
	case makesProgress:
		if topic := f.record.partition.Topic; !slices.ContainsFunc(s.started(), func(i *commandInstance) bool { return i.reads(topic) }) {
			return "no instance has fetched from " + topic + ", which --topic names"
		}
		return s.explainHang(f.record)
	case noLag:
		if s.stopsAtGap(f.record) {
			return "the commits stop at the first gap in the offsets, which transactions leave (--no-gaps): don't wait for each offset"
		}
	case atLeastOnce:
		return s.explainLoss(f.record)
	}
	return ""
}

// librdkafkaNames matches the software names of librdkafka and of the clients that are built on it.
var librdkafkaNames = lazyregexp.New(`rdkafka|^confluent-kafka`)

// explainHang returns the hint for a known bug of librdkafka if the owner of a waiting record shows its signs, or "".
func (s *commandStage) explainHang(waiting *inputRecord) string {
	for _, i := range s.started() {
		if i.usesLibrdkafka.Load() && i.transactionTimeout.Load() > 0 && i.reconnected.Load() &&
			slices.Contains(s.trial.timeline.ownedBy(i.name), waiting.partition) {
			return i.name + " uses librdkafka, and has added no offsets to a transaction since it was disconnected. Version 2.16.2 can " +
				"hang there.\nGive the producer metadata.recovery.strategy=none; see \"Common mistakes\" in docs/build/clients.md"
		}
	}
	return ""
}

// stopsAtGap reports whether an uncommitted record follows a gap, and no commit has ever passed one. Most backlogs begin after a gap, so
// commits that end for any other reason stop at one too.
func (s *commandStage) stopsAtGap(uncommitted *inputRecord) bool {
	x := s.trial
	all, _, _ := x.records.snapshot()
	return !s.command.NoGaps && x.records.followsGap(uncommitted) &&
		!slices.ContainsFunc(all, func(r *inputRecord) bool { return x.timeline.isCommitted(r) && x.records.followsGap(r) })
}

func (s *commandStage) explainLoss(r *inputRecord) string {
	x := s.trial
	_, _, history := x.records.snapshot()
	delivered := slices.ContainsFunc(s.started(), func(i *commandInstance) bool { return x.timeline.involves(i.name, r) })
	topic, strayed := s.strayWrites.Load(r.id)
	_, rejected := s.rejectedWrites.Load(r.id)
	switch {
	case !delivered && r.partition == s.addedPartition() && r == x.records.firstIn(r.partition, 0, r.offset+1):
		return "the group had no offset for this partition, as after partitions are added to a topic, and began at its end.\n" +
			"Set auto.offset.reset=earliest or your client's equivalent, or accept that loss with --allow-latest"
	case !delivered:
		return "no instance has received the record: a seek or a commit has skipped it"
	case strayed:
		return fmt.Sprintf("the application has written the record to %s. To count that as processed, pass --dead-letters %[1]s", topic)
	case rejected:
		return "the last write of the record has failed, and the application has continued without it"
	case !s.writesUnseen() && slices.ContainsFunc(history, func(p processing) bool { return p.record == r }):
		return "the application has reported the record or its result, but the database did not have it"
	case len(withoutDeadLetters(history)) == 0:
		return "no record at all was found. " + storedHint
	case !hasTopic(history, r.partition.Topic):
		return "no record of " + r.partition.Topic + " was processed. Mark samples that need no result with {{no-result}}"
	}
	return ""
}
