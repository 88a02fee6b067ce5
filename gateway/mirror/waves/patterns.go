package waves

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/troupe/troupe/gateway/mirror/importer"
)

// expand replaces patterns by what they match and can still move. An exact name stays, so that the checks say why it can't.
func (a *arrival) expand(ctx context.Context, requested importer.Usage) (u importer.Usage, _ error) {
	for _, pattern := range requested.Groups {
		matched := those(sortedKeys(a.evidence.groups), func(name string) bool { return importer.MatchesGroup(pattern, name) })
		if _, exact := a.evidence.groups[pattern]; exact || len(matched) == 0 {
			u.Groups = append(u.Groups, pattern)
		} else {
			u.Groups = append(u.Groups, those(matched, func(name string) bool { return a.isFree(resource{name, true}) })...)
		}
	}
	u.Groups = distinct(u.Groups)
	for _, pattern := range requested.Topics {
		matched, err := a.matchTopics(ctx, pattern)
		if err != nil {
			return u, err
		}
		u.Topics = append(u.Topics, matched...)
	}
	return u, nil
}

// isFree reports whether a resource is in the source, or belongs to an earlier run of this move.
func (a *arrival) isFree(r resource) bool {
	owner := a.ownerOf(r)
	return a.remains(r) || owner != nil && owner.Name == a.move.Name
}

func (a *arrival) matchTopics(ctx context.Context, pattern string) ([]string, error) {
	matched := those(sortedKeys(a.topics), importer.Filter{Topics: []string{pattern}}.Selects)
	if len(matched) == 0 && a.earlier.State != importer.Moved {
		return nil, fmt.Errorf("--topic %q: the source lists no such topic; nothing was changed", pattern)
	}
	if slices.Contains(matched, pattern) {
		return matched, nil
	}
	matched = those(matched, func(name string) bool { return a.isFree(resource{name: name}) })
	l, err := a.link(ctx, cmp.Or(append(a.linksOf(matched), a.earlier.Link)...))
	isExcluded := func(name string) bool {
		state := a.topics[name].State
		return l != nil && !selects(l, name) && (state == importer.Missing || state == importer.Unrelated)
	}
	if excluded := those(matched, isExcluded); len(excluded) > 0 {
		a.warn("these topics stay in the source, as link %s does not select them: %s", l.Name, importer.SomeOf(excluded))
	}
	return slices.DeleteFunc(matched, isExcluded), err
}

// linksOf returns the link of each read-only copy among some topics, or "" for that of an import.
func (m *Migration) linksOf(topics []string) (links []string) {
	for _, name := range m.following(topics) {
		links = append(links, m.topics[name].Link)
	}
	return links
}
