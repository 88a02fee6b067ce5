package catalog

import (
	"cmp"
	"maps"
	"slices"

	"github.com/troupe/troupe/gateway/schema"
)

// Subjects returns the names of all subjects, sorted, also of those whose versions are all soft-deleted.
func (c *Catalog) Subjects() []string { return slices.Sorted(maps.Keys(c.subjects)) }

// Contexts returns the contexts that have subjects, and the default one, sorted.
func (c *Catalog) Contexts() []string {
	all := map[string]bool{DefaultContext: true}
	for s := range c.subjects {
		all[ContextOf(s)] = true
	}
	return slices.Sorted(maps.Keys(all))
}

// Versions returns the versions of a subject, the oldest first. The caller must not change the list, and the catalog never does.
func (c *Catalog) Versions(subject string, deleted bool) []*Version {
	if live := c.live[subject]; !deleted || len(live) == c.CountOf(subject) {
		return slices.Clip(live)
	}
	return slices.SortedFunc(maps.Values(c.subjects[subject]), compareNumbers)
}

// Version returns a version of a subject, also a soft-deleted one, or nil.
func (c *Catalog) Version(subject string, version int) *Version { return c.subjects[subject][version] }

// Latest stands for the last version of a subject that is not deleted.
const Latest = -1

// LatestOf returns that version, or nil.
func (c *Catalog) LatestOf(subject string) *Version {
	if live := c.live[subject]; len(live) > 0 {
		return live[len(live)-1]
	}
	return nil
}

// Resolve returns the version that a reference of v names, or nil.
func (c *Catalog) Resolve(v *Version, r schema.Reference) *Version {
	k := usedBy(v, r)
	if k.version == Latest {
		return c.LatestOf(k.subject)
	}
	return c.Version(k.subject, k.version)
}

// ByID returns the versions with an id in a context, sorted by subject and version. They all have the same schema.
func (c *Catalog) ByID(context string, id int) []*Version {
	all := c.byID.list(contextID{context, id})
	slices.SortFunc(all, func(a, b *Version) int {
		return cmp.Or(cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Version, b.Version))
	})
	return all
}

// Count returns the number of subjects, and of versions in all of them. Like CountOf, it includes soft-deleted ones.
func (c *Catalog) Count() (subjects, versions int) { return len(c.subjects), c.versions }

// NameBytes returns the length of all versions' subjects.
func (c *Catalog) NameBytes() int { return c.nameBytes }

// Memory returns about how many bytes all versions take.
func (c *Catalog) Memory() int { return c.memory }

// Use returns the number of some subjects, and the Memory of their versions.
func (c *Catalog) Use(counts func(subject string) bool) (subjects, memory int) {
	for subject, versions := range c.subjects {
		if counts(subject) {
			subjects++
			for _, v := range versions {
				memory += v.Memory()
			}
		}
	}
	return subjects, memory
}

// CountOf returns the number of versions of a subject.
func (c *Catalog) CountOf(subject string) int { return len(c.subjects[subject]) }

// Users returns the versions that refer to a version, the oldest ids first.
func (c *Catalog) Users(subject string, version int, deleted bool) []*Version {
	all := slices.DeleteFunc(c.users.list(versionKey{subject, version}), func(v *Version) bool { return v.Deleted && !deleted })
	slices.SortFunc(all, func(a, b *Version) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Version, b.Version))
	})
	return all
}

// Config returns what was set for a subject, for a context (":.name:"), or for all ("").
func (c *Catalog) Config(subject string) (Config, bool) {
	v, ok := c.configs[subject]
	return v, ok
}

// Mode returns the mode that was set, like Config.
func (c *Catalog) Mode(subject string) (string, bool) {
	v, ok := c.modes[subject]
	return v, ok
}

// ModeScopes returns the names under which modes are set, sorted.
func (c *Catalog) ModeScopes() []string { return slices.Sorted(maps.Keys(c.modes)) }

// globalScope is where Confluent's registry keeps the settings for all contexts.
const globalScope = ":.__GLOBAL:"

// IsReserved reports whether Confluent's registry gives the name of a subject, or that of its context, a meaning of its own.
func IsReserved(subject string) bool {
	name := WithoutContext(subject)
	return name == "__GLOBAL" || name == "__EMPTY" || ":"+ContextOf(subject)+":" == globalScope
}

// Scopes returns the names under which the configuration and the mode of a subject may be set, the most special first.
func Scopes(subject string) []string {
	if context := ContextOf(subject); context != DefaultContext {
		return []string{subject, ":" + context + ":", "", globalScope}
	}
	return []string{subject, "", globalScope}
}
