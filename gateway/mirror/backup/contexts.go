package backup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe/troupe/gateway/mirror/schemas"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

// Each context of a registry has ids of its own, and a record names only an id. So a backup tells the context by the topic's subjects.

// findSchemasInContexts looks up the schemas that the records name in the topic's context. hidesAnother tells whether a subject that
// the registry lacks may have another schema under an id.
func (b *Backup) findSchemasInContexts(dir string, registry *catalog.Catalog, hidesAnother func(id int) bool) (*Schemas, error) {
	s, err := b.findSchemas(dir, registry)
	if err != nil {
		return nil, err
	}
	context := contextOfTopic(b.Topic, registry, s.named)
	if context != catalog.DefaultContext {
		if s, err = b.findSchemas(dir, asDefault(registry, context)); err != nil {
			return nil, err
		}
	}
	s.Context = strings.TrimPrefix(context, ".")
	byID := map[int][]*catalog.Version{}
	for _, v := range registry.All() {
		byID[v.ID] = append(byID[v.ID], v)
	}
	for _, id := range s.IDs {
		candidates := underTopic(b.Topic, registry, schemaid.ID{Number: id})
		isOwn := len(candidates) > 0
		if !isOwn {
			candidates = byID[id]
		}
		stored := registry.ByID(context, id)[0]
		if slices.ContainsFunc(candidates, func(v *catalog.Version) bool { return v.GUID != stored.GUID }) || !isOwn && hidesAnother(id) {
			s.Doubtful = append(s.Doubtful, id)
		}
	}
	return s, nil
}

// underTopic returns the versions with an id that the topic's subjects have: in the default context, or else in the others.
func underTopic(topic string, registry *catalog.Catalog, id schemaid.ID) (own []*catalog.Version) {
	for _, subject := range []string{topic + "-key", topic + "-value"} {
		for _, v := range registry.NamedFor(subject, id) {
			if catalog.WithoutContext(v.Subject) == subject {
				own = append(own, v)
			}
		}
	}
	return own
}

// contextOfTopic returns a context that has some of the ids under the topic's subjects, and prefers the default one.
func contextOfTopic(topic string, registry *catalog.Catalog, ids []schemaid.ID) string {
	var contexts []string
	for _, id := range ids {
		for _, v := range underTopic(topic, registry, id) {
			contexts = append(contexts, catalog.ContextOf(v.Subject))
		}
	}
	if len(contexts) == 0 || slices.Contains(contexts, catalog.DefaultContext) {
		return catalog.DefaultContext
	}
	return contexts[0]
}

// asDefault returns a catalog whose default context has the versions of another one. These also keep their names, for references.
func asDefault(registry *catalog.Catalog, context string) *catalog.Catalog {
	var versions []*catalog.Version
	for _, v := range registry.All() {
		of := catalog.ContextOf(v.Subject)
		if of != catalog.DefaultContext {
			versions = append(versions, v)
		}
		if of == context {
			moved := *v
			moved.Subject = catalog.WithoutContext(v.Subject)
			versions = append(versions, &moved)
		}
	}
	return catalog.Of(versions)
}

// refersToDefault reports whether schemas from a context refer to the default one, which asDefault has replaced.
func (s *Schemas) refersToDefault() bool {
	return s.Context != "" && slices.ContainsFunc(s.Versions, func(v *catalog.Version) bool {
		return slices.ContainsFunc(v.References, func(r schema.Reference) bool {
			return catalog.ContextOf(catalog.InContext("."+s.Context, r.Subject)) == catalog.DefaultContext
		})
	})
}

func describeDoubt(ids []int) string {
	return fmt.Sprintf("contexts of the original registry may have different schemas under %s, and the backup may have the wrong ones",
		schemas.ListIDs(ids))
}
