package waves

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe/troupe/gateway/mirror/importer"
)

// resource is a topic or a group.
type resource struct {
	name    string
	isGroup bool
}

func resourcesOf(u importer.Usage) (all []resource) {
	for _, name := range u.Groups {
		all = append(all, resource{name, true})
	}
	for _, name := range u.Topics {
		all = append(all, resource{name: name})
	}
	return all
}

// evidence is what a cluster reveals of its applications. Kafka does not record which client writes a topic.
type evidence struct {
	topics     []string
	groups     map[string]group
	producers  []producer
	principals map[string]importer.Usage
	// delays has each staging topic with its target.
	delays []importer.Usage
}

// groupOf returns the longest name of a group that a topic or a transactional id begins with, as Kafka Streams forms them, or "".
func groupOf(name string, groups map[string]group) string {
	for end := len(name); end > 0; end = strings.LastIndexByte(name[:end], '-') {
		if _, exists := groups[name[:end]]; exists {
			return name[:end]
		}
	}
	return ""
}

const repartitionSuffix, changelogSuffix = "-repartition", "-changelog"

// processorOf returns the group of the stream processor whose internal topic this is, or "".
func processorOf(topic string, groups map[string]group) string {
	// The two topics of a foreign-key join have a number before "-topic" unless the join is named.
	lower := strings.ToLower(topic)
	ofJoin := strings.HasSuffix(topic, "-topic") &&
		(strings.Contains(lower, "-subscription-registration-") || strings.Contains(lower, "-subscription-response-"))
	if !ofJoin && !strings.HasSuffix(topic, repartitionSuffix) && !strings.HasSuffix(topic, changelogSuffix) {
		return ""
	}
	stem := topic[:strings.LastIndexByte(topic, '-')]
	return groupOf(stem[:max(strings.LastIndexByte(stem, '-'), 0)], groups) // the name of a store or an operator lies between
}

// writers names the transactional ids that have written to a topic, and the principals that may.
func (e *evidence) writers(topic string) (all []string) {
	for _, p := range e.producers {
		if p.transactionalID != "" && slices.Contains(p.topics, topic) {
			all = append(all, fmt.Sprintf("transactional id %q", p.transactionalID))
		}
	}
	for principal, u := range e.principals {
		if slices.Contains(u.Topics, topic) {
			all = append(all, principal+" may write")
		}
	}
	return distinct(all)
}

func (e *evidence) transactionalIDs(u importer.Usage) (all []string) {
	for _, p := range e.producers {
		named := slices.Contains(u.Groups, groupOf(p.transactionalID, e.groups))
		if p.transactionalID != "" && (named || len(common(p.topics, u.Topics)) > 0) {
			all = append(all, p.transactionalID)
		}
	}
	return distinct(all)
}

// ties returns sets of resources that one client seems to use.
func (e *evidence) ties() []importer.Usage {
	all := append(slices.Collect(maps.Values(e.principals)), e.delays...)
	for _, topic := range e.topics {
		all = append(all, importer.Usage{Topics: []string{topic}, Groups: []string{processorOf(topic, e.groups)}})
	}
	for _, p := range e.producers {
		all = append(all, importer.Usage{Topics: p.topics, Groups: []string{groupOf(p.transactionalID, e.groups)}})
	}
	return all
}

// sets is a union-find structure: each resource points to another one of its set, and one of them to itself.
type sets map[resource]resource

func (s sets) find(r resource) resource {
	if s[r] != r {
		s[r] = s.find(s[r])
	}
	return s[r]
}

// join ignores unknown resources.
func (s sets) join(all []resource) {
	all = those(all, func(r resource) bool { _, known := s[r]; return known })
	for _, r := range all {
		s[s.find(r)] = s.find(all[0])
	}
}

// applications divides the resources that are still in the source. They have no names yet.
func (e *evidence) applications(remains func(resource) bool, ties []importer.Usage) []Application {
	groups := slices.DeleteFunc(sortedKeys(e.groups), isScheduler)
	all, s := those(resourcesOf(importer.Usage{Topics: e.topics, Groups: groups}), remains), sets{}
	for _, r := range all {
		s[r] = r
	}
	for _, tie := range ties {
		s.join(resourcesOf(tie))
	}
	waves, cycle := e.order(s)
	for cycle != nil { // none of them can move before the others
		s.join(cycle)
		waves, cycle = e.order(s)
	}
	var found []Application
	index := map[resource]int{}
	for _, r := range all {
		root := s.find(r)
		if _, known := index[root]; !known {
			index[root], found = len(found), append(found, Application{Wave: waves[root]})
		}
		if a := &found[index[root]]; r.isGroup {
			a.Groups = append(a.Groups, r.name)
		} else {
			a.Topics = append(a.Topics, r.name)
		}
	}
	slices.SortStableFunc(found, func(a, b Application) int { return cmp.Compare(a.Wave, b.Wave) })
	return found
}

// order gives each set a later wave than those that read its topics, or returns sets that read each other's.
func (e *evidence) order(s sets) (waves map[resource]int, cycle []resource) {
	readers := map[resource][]resource{}
	for name, g := range e.groups {
		for _, topic := range g.topics() {
			reader, hasReader := s[resource{name, true}]
			if writer, hasWriter := s[resource{name: topic}]; hasReader && hasWriter && s.find(reader) != s.find(writer) {
				readers[s.find(writer)] = append(readers[s.find(writer)], s.find(reader))
			}
		}
	}
	waves = map[resource]int{}
	var visit func(r resource, path []resource) int
	visit = func(r resource, path []resource) int {
		if n := slices.Index(path, r); n >= 0 {
			cycle = slices.Clone(path[n:])
		}
		if cycle == nil && waves[r] == 0 {
			last := 0
			for _, reader := range readers[r] {
				last = max(last, visit(reader, append(path, r)))
			}
			waves[r] = last + 1
		}
		return waves[r]
	}
	for r := range s {
		visit(s.find(r), nil)
	}
	return waves, cycle
}

// proposeName returns a valid name that is not taken: after its first group, its principal, or its first topic.
func (e *evidence) proposeName(a *Application, taken map[string]bool) string {
	candidates := slices.Clone(a.Groups)
	for _, principal := range sortedKeys(e.principals) {
		if len(common(e.principals[principal].Topics, a.Topics)) > 0 {
			candidates = append(candidates, strings.TrimPrefix(principal, "User:"))
		}
	}
	const roomForNumber = 8
	stem := cmp.Or(strings.Trim(foreignToNames.ReplaceAllString(append(candidates, a.Topics...)[0], "-"), "-"), "application")
	stem = stem[:min(len(stem), maxNameLength-roomForNumber)]
	name := stem
	for n := 2; taken[name]; n++ {
		name = fmt.Sprintf("%s-%d", stem, n)
	}
	return name
}
