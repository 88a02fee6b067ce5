package catalog

import "github.com/troupe/troupe/wal/record"

// NextID returns the id for a new schema in a context. No id is given twice, also if its schema was deleted for good. Ids of imported
// schemas are left out, and so are those below lowest.
func (c *Catalog) NextID(context string, lowest int) int {
	next := max(c.last+1, lowest)
	for len(c.byID[contextID{context, next}]) > 0 {
		next++
	}
	return next
}

// LastID returns the id after which new ones continue.
func (c *Catalog) LastID() int { return c.last }

// maxCounted is the highest id that a schema can bring along and that new ones continue after. Some registries have ids at the end of the
// range, after which there would be none left.
const maxCounted = 1 << 30

// count remembers that an id was given.
func (c *Catalog) count(id int) {
	if id <= maxCounted || id == c.last+1 {
		c.last = max(c.last, id)
	}
}

// NextVersion returns the number for a new version of a subject. Numbers of soft-deleted versions are not used again.
func (c *Catalog) NextVersion(subject string) int { return max(c.highest[subject], 0) + 1 }

// Put adds a version, or replaces it.
func (c *Catalog) Put(v *Version) []record.Record {
	return []record.Record{c.put(itemKey{schemaKey, v.Subject, v.Version}, v)}
}

// SoftDelete marks a version as deleted.
func (c *Catalog) SoftDelete(v *Version) []record.Record {
	deleted := *v
	deleted.Deleted = true
	return c.Put(&deleted)
}

// SoftDeleteSubject marks all versions of a subject as deleted, and removes its configuration and its mode.
func (c *Catalog) SoftDeleteSubject(subject string) []record.Record {
	last := c.NextVersion(subject) - 1
	all := []record.Record{c.put(itemKey{kind: deleteSubjectKey, subject: subject}, deletedSubject{subject, last})}
	return append(append(all, c.RemoveConfig(subject)...), c.RemoveMode(subject)...)
}

// HardDelete removes versions. It also writes down which ids were given, since the records that had them are gone after the
// next compaction.
func (c *Catalog) HardDelete(versions []*Version) []record.Record {
	all := []record.Record{c.put(itemKey{kind: noopKey}, lastID{c.last})}
	for _, v := range versions {
		all = append(all, c.remove(itemKey{schemaKey, v.Subject, v.Version})...)
	}
	return all
}

// SetConfig sets the configuration of a subject, a context or all, like Config.
func (c *Catalog) SetConfig(subject string, v Config) []record.Record {
	return []record.Record{c.put(itemKey{kind: configKey, subject: subject}, v)}
}

// RemoveConfig removes what SetConfig has set.
func (c *Catalog) RemoveConfig(subject string) []record.Record {
	return c.remove(itemKey{kind: configKey, subject: subject})
}

// SetMode sets the mode of a subject, a context or all, like Config.
func (c *Catalog) SetMode(subject, mode string) []record.Record {
	return []record.Record{c.put(itemKey{kind: modeKey, subject: subject}, modeValue{mode})}
}

// RemoveMode removes what SetMode has set.
func (c *Catalog) RemoveMode(subject string) []record.Record {
	return c.remove(itemKey{kind: modeKey, subject: subject})
}
