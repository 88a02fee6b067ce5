package catalog

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"slices"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/wal/record"
)

// Of returns a catalog with these versions.
func Of(versions []*Version) *Catalog {
	c := New()
	for _, v := range versions {
		c.insert(*v)
	}
	return c
}

func (c *Catalog) insert(v Version) *Version {
	stored := NewVersion(v)
	stored.GUID = GUIDOf(stored)
	c.drop(v.Subject, v.Version)
	c.add(stored)
	return stored
}

// All returns all versions, by subject and version.
func (c *Catalog) All() (all []*Version) {
	for _, subject := range c.Subjects() {
		all = append(all, c.Versions(subject, true)...)
	}
	return all
}

// WholeSubjects returns all versions of the subjects of some, and of the subjects that these refer to.
func (c *Catalog) WholeSubjects(some []*Version) (all []*Version) {
	seen := map[string]bool{}
	add := func(subject string) {
		if !seen[subject] {
			seen[subject], all = true, append(all, c.Versions(subject, true)...)
		}
	}
	for _, v := range some {
		add(v.Subject)
	}
	for n := 0; n < len(all); n++ {
		for _, r := range all[n].References {
			add(usedBy(all[n], r).subject)
		}
	}
	return all
}

// Compare returns the ids of some versions of another catalog that this one lacks, and those that stand for other schemas here.
func (c *Catalog) Compare(from *Catalog, versions []*Version) (missing, conflicting []int) {
	m := newMerge(c, from)
	for _, v := range versions {
		if !c.hasID(v) {
			missing = append(missing, v.ID)
		} else if m.conflicts(v) {
			conflicting = append(conflicting, v.ID)
		}
	}
	slices.Sort(missing)
	slices.Sort(conflicting)
	return slices.Compact(missing), slices.Compact(conflicting)
}

func (c *Catalog) hasID(v *Version) bool {
	return len(c.byID[contextID{ContextOf(v.Subject), v.ID}]) > 0
}

// Merge adds what it takes to decode records with some versions of another catalog, and returns the records of that change. Unlike the
// other changes, it is made at once.
//
// The versions are soft-deleted, so they don't change what a subject's producers write or may register. With subjects, those that are new
// here come as they are, with all their versions. A version keeps its number and its id unless they are taken, so callers Compare those
// that records name by id.
func (c *Catalog) Merge(from *Catalog, versions []*Version, subjects bool) []record.Record {
	m := newMerge(c, from)
	var whole []*Version
	if subjects {
		whole = slices.DeleteFunc(from.WholeSubjects(versions), func(v *Version) bool { return c.CountOf(v.Subject) > 0 })
	}
	for _, v := range whole {
		m.isNew[v.Subject] = true
	}
	for _, v := range whole {
		m.add(v)
	}
	for _, v := range versions {
		if !c.hasID(v) || m.conflicts(v) {
			m.add(v)
		}
	}
	return m.records
}

type merge struct {
	into, from *Catalog
	isNew      map[string]bool
	// added has the counterparts of the versions of from, and alike the pairs that were compared. Both also end cycles of references.
	added   map[*Version]*Version
	alike   map[[2]*Version]bool
	records []record.Record
}

func newMerge(into, from *Catalog) *merge {
	return &merge{into: into, from: from, isNew: map[string]bool{}, added: map[*Version]*Version{}, alike: map[[2]*Version]bool{}}
}

// conflicts reports whether the id of a version stands for another schema here. Versions with one id can differ in their text.
func (m *merge) conflicts(v *Version) bool {
	key := contextID{ContextOf(v.Subject), v.ID}
	for ours := range m.into.byID[key] {
		for theirs := range m.from.byID[key] {
			if m.same(ours, theirs) {
				return false
			}
		}
	}
	return m.into.hasID(v)
}

// same reports whether two versions have the same text, and refer to the same texts.
func (m *merge) same(ours, theirs *Version) bool {
	if ours == nil || theirs == nil {
		return ours == theirs
	}
	pair := [2]*Version{ours, theirs}
	if _, compared := m.alike[pair]; !compared {
		m.alike[pair] = true
		m.alike[pair] = ours.Language() == theirs.Language() && sameText(ours.Schema, theirs.Schema) &&
			slices.EqualFunc(ours.References, theirs.References, func(a, b schema.Reference) bool {
				return a.Name == b.Name && m.same(m.into.Resolve(ours, a), m.from.Resolve(theirs, b))
			})
	}
	return m.alike[pair]
}

func sameText(a, b string) bool {
	var x, y bytes.Buffer
	return a == b || json.Compact(&x, []byte(a)) == nil && json.Compact(&y, []byte(b)) == nil && bytes.Equal(x.Bytes(), y.Bytes())
}

// add returns the counterpart of a version. If there is none, it adds one, after those that it refers to.
func (m *merge) add(v *Version) *Version {
	if known := m.added[v]; known != nil {
		return known
	}
	taken := m.conflicts(v)
	if !m.isNew[v.Subject] {
		for _, ours := range m.into.Versions(v.Subject, true) {
			if (taken || ours.ID == v.ID) && m.same(ours, v) {
				return ours
			}
		}
	}
	next := *v
	m.added[v], next.References = &next, slices.Clone(v.References)
	for n, r := range v.References {
		if used := m.from.Resolve(v, r); used != nil {
			if ours := m.add(used); !m.isNew[used.Subject] {
				next.References[n].Version = ours.Version
			}
		}
	}
	next.Deleted = v.Deleted || !m.isNew[v.Subject]
	if taken {
		next.ID = m.into.NextID(ContextOf(v.Subject), m.from.last+1)
	}
	if m.into.Version(v.Subject, v.Version) != nil {
		next.Version = m.into.NextVersion(v.Subject)
	}
	if !slices.Equal(next.References, v.References) { // records may name it by its GUID, which covers the references
		next.MD5 = base64.StdEncoding.EncodeToString(v.GUID[:])
	}
	m.records = append(m.records, m.into.Put(m.into.insert(next))...)
	return &next
}
