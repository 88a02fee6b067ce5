package waves

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// arrival is one run of a move to this cluster.
type arrival struct {
	*Migration
	// move is what is being recorded, and earlier what the run has found.
	move, earlier importer.Move
	usage         importer.Usage
	evidence      *evidence
	// seen is the source as it must stay until the move is done.
	seen observation
	// shared has the offsets up to which inputs that take producers here have the source's records.
	shared offsets
}

// Move gives an application's topics and groups to this cluster. Both may be patterns. Without topics and groups, they are those of
// its last move.
func (m *Migration) Move(ctx context.Context, name string, requested importer.Usage) (Result, error) {
	a := &arrival{Migration: m, earlier: m.recorded(name), move: importer.Move{Name: name}}
	err := a.run(ctx, requested)
	return m.result, err
}

func (a *arrival) run(ctx context.Context, requested importer.Usage) error {
	groups, err := a.source.groups(ctx, nil)
	if err != nil {
		return err
	}
	a.evidence = a.gather(ctx, groups)
	if err := a.choose(ctx, requested); err != nil {
		return err
	}
	if a.earlier.State == importer.Moved {
		return a.warnOfLateRecords(ctx)
	}
	a.seen, err = a.source.observe(ctx, a.usage)
	if err != nil {
		return err
	}
	a.describeMove()
	obstacles, err := a.check(ctx)
	if err == nil && len(obstacles) == 0 {
		err = a.compareOpenInput(ctx)
	}
	if err != nil {
		return err
	}
	if a.DryRun || len(obstacles)+len(a.activity(a.seen)) > 0 { // it watches anyway, to name the producers, too
		if err := cmp.Or(a.pause(ctx), a.checkQuiet(ctx, obstacles...)); err != nil {
			return err
		}
	}
	if !a.DryRun {
		if err := a.take(ctx); err != nil {
			return a.giveUp(ctx, err)
		}
		if err := a.importer.KeepACLs(ctx, &a.move); err != nil {
			a.warn("prefixed ACLs may still follow the source, so keep them there: %v", err)
		}
	}
	a.did("open to producers here", a.usage.Topics)
	a.did("take over groups with their last offsets", a.usage.Groups)
	a.warnOfRest(ctx)
	if a.DryRun {
		return nil
	}
	return a.checkLate(ctx)
}

// choose determines the topics and groups. A group brings its internal topics.
func (a *arrival) choose(ctx context.Context, requested importer.Usage) error {
	name, state, last := a.move.Name, a.earlier.State, usageOf(&a.earlier)
	if len(resourcesOf(requested)) == 0 {
		requested = last
	}
	u, err := a.expand(ctx, requested)
	if err != nil {
		return err
	}
	u.Topics = distinct(append(u.Topics, those(sortedKeys(a.topics), func(topic string) bool {
		processor := processorOf(topic, a.evidence.groups)
		return processor != "" && slices.Contains(u.Groups, processor) && a.remains(resource{name: topic})
	})...))
	a.usage = u
	switch {
	case len(resourcesOf(requested)) == 0:
		return fmt.Errorf("application %s has not moved before: give it --topic and --group, as `troupe migrate plan` proposes", name)
	case state == importer.MovingBack || state == importer.Rewinding:
		return fmt.Errorf("application %s is on its way back: run `troupe migrate back %[1]s` again first", name)
	case state == importer.Moved && len(a.following(last.Topics)) > 0:
		return fmt.Errorf("application %s has moved, but %s follows the source again: run `troupe migrate back %[1]s` first", name,
			importer.SomeOf(a.following(last.Topics)))
	case len(resourcesOf(u)) == 0 && state != importer.Moved:
		return errors.New("all that the patterns match has moved already, or is not copied; nothing was changed")
	case state != importer.Moving && state != importer.Moved:
	case slices.ContainsFunc(resourcesOf(u), func(r resource) bool { return !slices.Contains(resourcesOf(last), r) }):
		return fmt.Errorf("application %s is %s with other topics or groups: move the additional ones under another name", name, state)
	default:
		a.usage = last
	}
	return nil
}

func (a *arrival) describeMove() {
	a.move.Groups, a.move.TransactionalIDs = a.usage.Groups, a.evidence.transactionalIDs(a.usage)
	a.move.Topics = map[string]importer.MovedTopic{}
	for _, name := range a.usage.Topics {
		a.move.Topics[name] = importer.MovedTopic{ID: msg.TopicID(a.topics[name].Here.ID), Shared: a.seen.ends[name]}
		if a.wasOpened(name) {
			a.move.Topics[name], a.move.Link = a.earlier.Topics[name], a.earlier.Link
		}
	}
	copies := a.usage.Topics
	if len(copies) == 0 {
		copies = inputOf(a.usage, a.seen.groups)
	}
	for _, name := range a.following(copies) {
		a.move.Link = cmp.Or(a.move.Link, a.topics[name].Link)
	}
}

// wasOpened reports whether an interrupted run has opened a topic.
func (a *arrival) wasOpened(topic string) bool {
	return a.earlier.State == importer.Moving && a.topics[topic].State == importer.Finished
}

// check returns the obstacles that don't depend on what the source's clients do.
func (a *arrival) check(ctx context.Context) (obstacles []string, _ error) {
	add := func(format string, args ...any) { obstacles = append(obstacles, fmt.Sprintf(format, args...)) }
	for _, name := range slices.Concat(a.usage.Topics, inputOf(a.usage, a.seen.groups)) {
		switch t, exists := a.topics[name]; {
		case !exists, a.wasReset(name): // it was deleted since a group has read it
		case t.Err != nil:
			add("%v", t.Err)
		case t.State == importer.Missing || t.State == importer.Unrelated:
			add("topic %s has no copy here: have the link or the import copy it first", name)
		case strings.HasPrefix(t.Link, linkapi.WayBackPrefix):
			add("topic %s is on its way back: finish that first", name)
		case !slices.Contains(a.usage.Topics, name) || a.wasOpened(name):
		case t.State == importer.Finished:
			add("topic %s takes producers here already: leave it out", name)
		case t.Link != a.move.Link:
			add("topic %s is not copied by link %s, as the others are: move it under another name", name, a.move.Link)
		}
	}
	for _, r := range resourcesOf(a.usage) {
		if owner := a.ownerOf(r); owner != nil && owner.Name != a.move.Name {
			add("%q belongs to application %s: leave it out", r.name, owner.Name)
		} else if _, exists := a.seen.groups[r.name]; r.isGroup && !exists {
			add("the source lists no group %q", r.name)
		}
	}
	if a.move.Link == "" && !a.SkipACLs { // checkLink fails for a link that can't copy the ACLs, and does not skip them
		if err := a.importer.CheckACLMode(ctx); err != nil {
			add("%v", err)
		}
	}
	for _, loss := range a.importer.MoveLosses(ctx, slices.Concat(a.usage.Topics, inputOf(a.usage, a.seen.groups))) {
		obstacles = append(obstacles, a.unlessAccepted(loss)...)
	}
	here, err := a.here.groups(ctx, nil)
	delays, errDelays := a.checkDelays(ctx)
	return slices.Concat(obstacles, delays, membersIn(a.here.name, here, a.usage.Groups), a.aheadHere(here)),
		cmp.Or(err, errDelays, a.checkLink(ctx))
}

// unlessAccepted returns a loss as an obstacle, or warns of it.
func (a *arrival) unlessAccepted(loss string) []string {
	if a.AcceptLoss {
		a.warn("%s", loss)
		return nil
	}
	return []string{loss + "; " + importer.AcceptLossAdvice}
}

// aheadHere names the groups whose offsets the move would set back. Only their owner knows whether that was a test or real work.
func (a *arrival) aheadHere(here map[string]group) (obstacles []string) {
	for name, g := range a.seen.groups {
		own := slices.Contains(a.usage.Groups, name)
		if !here[name].used || !own && (here[name].active || !a.remains(resource{name, true})) {
			continue
		}
		for _, o := range here[name].offsets {
			_, copied := a.topics[o.Topic]
			if at, _ := g.offsetIn(o.Topic, o.Partition); copied && o.At > at && (own || slices.Contains(a.usage.Topics, o.Topic)) {
				obstacles = append(obstacles, fmt.Sprintf("group %q has read more of %s here than in the source: if that was a test, "+
					"delete the group here; otherwise delete it in the source, and leave it out", name, o.Topic))
			}
		}
	}
	return obstacles
}

func (a *arrival) checkLink(ctx context.Context) error {
	for _, name := range distinct(append(a.linksOf(inputOf(a.usage, a.seen.groups)), a.move.Link)) {
		if err := a.checkRestart(ctx, name); err != nil {
			return err
		}
	}
	l, err := a.link(ctx, a.move.Link)
	switch {
	case err != nil || a.move.Link == "":
		return err
	case !runs(l):
		return fmt.Errorf("link %s does not follow the source: resume it, or create it again", a.move.Link)
	}
	if err := l.CheckLevel(); err != nil {
		return err
	}
	for _, problem := range l.Problems {
		a.warn("link %s has a problem: %s", l.Name, problem)
	}
	_, err = a.promote(ctx, true)
	return err
}

func (a *arrival) activity(now observation) []string {
	return activity{Usage: a.usage, cluster: a.source.name, before: a.seen, now: now, writers: a.evidence.writers,
		forReaders: "readers move first, or stop it and add it with --group"}.obstacles()
}

// checkQuiet refuses the move if the source was used since it was first seen, or if there are other obstacles.
func (a *arrival) checkQuiet(ctx context.Context, others ...string) error {
	now, err := a.source.observe(ctx, a.usage)
	if err != nil {
		return err
	}
	return refusal(a.move.Name, append(a.activity(now), others...))
}

func (a *arrival) take(ctx context.Context) error {
	if a.earlier.State != importer.Moving { // otherwise a topic may be open, and fenced in the source
		if err := a.importer.SettleRules(ctx, &a.move); err != nil {
			return err
		}
	}
	return inTurn(ctx,
		func(ctx context.Context) error { return a.enter(ctx, &a.move, importer.Moving) },
		func(ctx context.Context) error { return a.restartLink(ctx, a.move.Link, a.move.Name) },
		a.pause,
		a.awaitInput,
		func(ctx context.Context) error {
			delays, err := a.checkDelays(ctx) // a staging topic that stays may have got records meanwhile
			return cmp.Or(err, a.checkQuiet(ctx, delays...))
		},
		a.openTopics,
		a.commitOffsets, // last, since offsets must never be ahead of the output
		func(ctx context.Context) error { return a.enter(ctx, &a.move, importer.Moved) })
}

func inTurn(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// awaitInput waits until the copies have reached the groups' offsets. A consumer would otherwise be out of range, and reset its offset.
func (a *arrival) awaitInput(ctx context.Context) error {
	ends, err := a.source.ends(ctx, a.following(inputOf(a.usage, a.seen.groups)))
	if err != nil {
		return err
	}
	needed := offsets{}
	for topic := range ends {
		needed[topic] = make([]int64, len(ends[topic]))
		for p := range needed[topic] {
			for _, name := range a.usage.Groups {
				at, _ := a.seen.groups[name].offsetIn(topic, int32(p))
				needed[topic][p] = max(needed[topic][p], min(at, ends[topic][p]))
			}
		}
	}
	return a.await(ctx, func() (string, error) { return a.lagging(ctx, needed), nil })
}

// lagging names a copy that has not reached its offsets, or returns "".
func (m *Migration) lagging(ctx context.Context, needed offsets) string {
	reached, err := m.here.ends(ctx, sortedKeys(needed))
	if err != nil { // new partitions need a moment to elect their leaders
		return err.Error()
	}
	for _, topic := range sortedKeys(needed) {
		for p, end := range needed[topic] {
			if p >= len(reached[topic]) || reached[topic][p] < end {
				return fmt.Sprintf("the link or the import has to copy %s:%d up to offset %d", topic, p, end)
			}
		}
	}
	return ""
}

// closed returns the final ends of the topics that are not open yet.
func (a *arrival) closed() offsets {
	all := offsets{}
	for _, name := range a.following(a.usage.Topics) {
		all[name] = a.move.Topics[name].Shared
	}
	return all
}

func (a *arrival) openTopics(ctx context.Context) error {
	closed := a.closed()
	if len(closed) == 0 {
		return nil
	}
	if a.move.Link == "" {
		return a.importUntil(ctx, sortedKeys(closed), closed, func() (string, error) { return "the last records are being copied", nil })
	}
	return a.await(ctx, func() (string, error) {
		waitsFor, err := a.promote(ctx, false)
		if waitsFor != "" {
			err = a.checkQuiet(ctx)
		}
		return waitsFor, err
	})
}

// promote has the link open the topics as in a switchover, once it has copied and compared all of them.
func (a *arrival) promote(ctx context.Context, dryRun bool) (waitsFor string, _ error) {
	l, err := a.Admin.Link(ctx, a.move.Link)
	if err != nil {
		return "", err
	}
	h := &linkapi.Handover{Source: a.importer.SourceCluster(), Target: a.importer.TargetCluster(), Version: l.Version, Planned: true}
	for name, ends := range a.closed() {
		h.Topics = append(h.Topics, linkapi.Point{Topic: name, ID: a.move.Topics[name].ID, Ends: ends})
	}
	outcome, err := a.Admin.ChangeLink(ctx, l.Name, linkapi.Promote, linkapi.Change{DryRun: dryRun, Handover: h, Application: a.move.Name})
	if err != nil && !dryRun {
		if now, _ := a.link(ctx, l.Name); now != nil && now.Version != l.Version { // as by the move of another application
			return "the link was changed meanwhile", nil
		}
	}
	if outcome.Pending != "" {
		outcome.Pending += aside(l.Problems)
	}
	return outcome.Pending, err
}

func (a *arrival) commitOffsets(ctx context.Context) error {
	due := map[string]group{}
	for _, name := range a.usage.Groups {
		g := group{share: a.seen.groups[name].share}
		for _, o := range a.seen.groups[name].offsets {
			o.At = a.continuation(o)
			if _, exists := a.topics[o.Topic]; exists && !a.wasReset(o.Topic) {
				g.offsets = append(g.offsets, o)
			}
		}
		due[name] = g
	}
	_, err := a.here.commit(ctx, due)
	return err
}

// giveUp lets the groups follow the source again after a failure, unless a topic is open already.
func (a *arrival) giveUp(ctx context.Context, cause error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*a.Clusters.Timeout)
	defer cancel()
	if a.earlier.State == importer.Moving {
		a.earlier.State = importer.MovedBack
	}
	if a.move.State != "" && a.abandon(ctx, &a.move, &a.earlier) != nil {
		return fmt.Errorf("%w\nthe move is not finished: keep the application stopped, and run the command again", cause)
	}
	return fmt.Errorf("%w\nthe application stays in the source", cause)
}

// abandon replaces the record of a move that has opened no topic.
func (m *Migration) abandon(ctx context.Context, move, replacement *importer.Move) error {
	if err := errors.Join(m.restartLink(ctx, move.Link, move.Name), m.lookAtTopics(ctx)); err != nil {
		return err
	}
	for name := range move.Topics {
		if m.topics[name].State == importer.Finished {
			return fmt.Errorf("topic %s takes producers here already: finish `troupe migrate move %s` first", name, move.Name)
		}
	}
	return m.importer.StoreMove(ctx, replacement)
}

// checkLate fails if a client has used the source while the topics were being opened.
func (a *arrival) checkLate(ctx context.Context) error {
	now, err := a.source.observe(ctx, a.usage)
	if err != nil {
		return fmt.Errorf("the application has moved, but whether the source was used meanwhile is unknown: %w", err)
	}
	for name, t := range a.move.Topics {
		a.seen.ends[name] = t.Shared
	}
	if late := a.activity(now); len(late) > 0 {
		return fmt.Errorf("the application has moved, but the source was used meanwhile, and that work is missing here:\n  %s",
			strings.Join(distinct(late), "\n  "))
	}
	return nil
}

// warnOfLateRecords names the topics that the source has got records in since the move, which a repeated command must not hide.
func (a *arrival) warnOfLateRecords(ctx context.Context) error {
	left := those(a.usage.Topics, func(name string) bool { return a.topics[name].State == importer.Finished })
	ends, err := a.source.ends(ctx, left)
	if err != nil {
		a.warn("whether the source has got records since the move is unknown: %v", err)
		return ctx.Err()
	}
	var late []string
	for name := range ends {
		for p, end := range ends[name] {
			if end > a.earlier.Topics[name].SharedIn(int32(p)) {
				late = append(late, name)
			}
		}
	}
	if len(late) > 0 {
		a.warn("the source has got records in %s since the move, which are missing here: `troupe migrate plan` counts them",
			importer.SomeOf(distinct(late)))
	}
	return nil
}

// warnOfRest names what stays behind, and may belong to the application.
func (a *arrival) warnOfRest(ctx context.Context) {
	own := resourcesOf(a.usage)
	var related []string
	for _, tie := range a.evidence.ties() {
		if all := resourcesOf(tie); slices.ContainsFunc(all, func(r resource) bool { return slices.Contains(own, r) }) {
			for _, r := range those(all, func(r resource) bool { return r.name != "" && !slices.Contains(own, r) && a.remains(r) }) {
				related = append(related, r.name)
			}
		}
	}
	if related != nil {
		a.warn("these stay in the source, though the same clients seem to write or use them: %s", importer.SomeOf(related))
	}
	for _, name := range sortedKeys(a.seen.groups) {
		g, reads := a.seen.groups[name], common(a.seen.groups[name].topics(), a.usage.Topics)
		if slices.Contains(a.usage.Groups, name) {
			a.warnOfRepeats(name, g)
		} else if len(reads) > 0 && a.remains(resource{name, true}) && !isScheduler(name) {
			a.warn("group %q has read %s in the source, and gets no more records there: move it before it runs again", name,
				importer.SomeOf(reads))
		}
	}
	for _, name := range a.usage.Topics {
		for _, c := range a.topics[name].Configs {
			if a.move.Link == "" { // a link copies them before it opens the topic
				a.warn("%s keeps %s=%s here, and has %q in the source", name, c.Config, c.Here, c.Source)
			}
		}
	}
	acls := a.compareACLs(ctx, &a.move)
	a.warnOfACLs("these ACLs still follow the source, so keep them there", acls.Spanning)
	a.warnOfACLs("these ACLs of the application are missing here", acls.OnlyInSource)
}

func (m *Migration) warnOfRepeats(name string, g group) {
	if g.share {
		m.warn("share group %q continues at its start offsets: records that it has finished after them come again", name)
	}
}

func (m *Migration) compareACLs(ctx context.Context, move *importer.Move) importer.MovedACLs {
	acls, err := m.importer.CompareACLs(ctx, move)
	if err != nil {
		m.warn("%v", err)
	}
	return acls
}

func (m *Migration) warnOfACLs(what string, acls []string) {
	if len(acls) > 0 {
		m.warn("%s:\n  %s", what, strings.Join(acls, "\n  "))
	}
}
