package catalog

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/wal/record"
)

// Catalog is the state of the registry. The zero value is not usable; New returns an empty one.
type Catalog struct {
	subjects map[string]map[int]*Version
	// versions counts the versions of all subjects, and nameBytes the name of the subject for each.
	versions, nameBytes int
	// memory is the sum of Version.Memory.
	memory int
	// highest has the highest version number of each subject.
	highest map[string]int
	// live has the versions of each subject that are not soft-deleted, and users those that refer to a version.
	live   ordered
	users  index[versionKey]
	byID   index[contextID]
	byGUID index[schemaid.GUID]
	// inContexts has the versions outside the default context.
	inContexts index[subjectID]
	// Each version is in one of these two (identity.go).
	byIdentity index[identityKey]
	unindexed  index[family]
	configs    map[string]Config // by subject, "" for all
	modes      map[string]string
	keys       map[itemKey][]string
	last       int
}

type versionKey struct {
	subject string
	version int
}

// usedBy returns the version that a reference of v names.
func usedBy(v *Version, r schema.Reference) versionKey {
	return versionKey{InContext(ContextOf(v.Subject), r.Subject), r.Version}
}

type contextID struct {
	context string
	id      int
}

// subjectID has the name of a subject without its context.
type subjectID struct {
	subject string
	id      int
}

// New returns an empty catalog.
func New() *Catalog {
	return &Catalog{
		subjects: map[string]map[int]*Version{}, highest: map[string]int{}, live: ordered{}, users: index[versionKey]{},
		byID: index[contextID]{}, byGUID: index[schemaid.GUID]{}, inContexts: index[subjectID]{}, byIdentity: index[identityKey]{},
		unindexed: index[family]{}, configs: map[string]Config{}, modes: map[string]string{}, keys: map[itemKey][]string{},
	}
}

// Apply adds a record of the topic. A record that can't be read has no effect except for the error, which says what it is.
func (c *Catalog) Apply(r record.Record) error {
	k, err := decodeKey(r.Key)
	if err != nil {
		return fmt.Errorf("the record at offset %d has a key that is not of a schema registry: %w", r.Offset, err)
	}
	if err := c.apply(k, r.Value); err != nil {
		return fmt.Errorf("the record at offset %d, key %s, can't be read: %w", r.Offset, r.Key, err)
	}
	text := string(r.Key)
	c.keys[k] = slices.DeleteFunc(c.keys[k], func(known string) bool { return known == text })
	if r.Value != nil {
		c.keys[k] = append(c.keys[k], text)
	} else if len(c.keys[k]) == 0 {
		delete(c.keys, k)
	}
	return nil
}

func (c *Catalog) apply(k itemKey, value []byte) error {
	switch k.kind {
	case schemaKey:
		return c.applyVersion(k, value)
	case deleteSubjectKey:
		var d deletedSubject
		if value == nil {
			return nil
		}
		if err := json.Unmarshal(value, &d); err != nil {
			return err
		}
		for _, v := range c.Versions(k.subject, false) {
			if v.Version <= d.Version {
				deleted := *v // readers may have the old one
				deleted.Deleted = true
				c.drop(v.Subject, v.Version)
				c.add(&deleted)
			}
		}
	case configKey:
		return set(c.configs, k.subject, value, Config.WithoutNulls)
	case modeKey:
		return set(c.modes, k.subject, value, func(v modeValue) string { return v.Mode })
	case noopKey:
		var l lastID
		if json.Unmarshal(value, &l) == nil { // others write no value, or their own
			c.count(l.ID)
		}
	}
	return nil
}

func set[V, W any](all map[string]V, subject string, value []byte, convert func(W) V) error {
	if value == nil {
		delete(all, subject)
		return nil
	}
	var v W
	if err := json.Unmarshal(value, &v); err != nil {
		return err
	}
	all[subject] = convert(v)
	return nil
}

func (c *Catalog) applyVersion(k itemKey, value []byte) error {
	var v *Version
	if value != nil {
		var stored Version
		if err := json.Unmarshal(value, &stored); err != nil {
			return err
		}
		stored.Subject, stored.Version = k.subject, k.version
		v = NewVersion(stored)
		v.GUID = GUIDOf(v)
	}
	c.drop(k.subject, k.version)
	if v != nil {
		c.add(v)
	}
	return nil
}

func (c *Catalog) add(v *Version) {
	if c.subjects[v.Subject] == nil {
		c.subjects[v.Subject] = map[int]*Version{}
	}
	c.subjects[v.Subject][v.Version] = v
	c.highest[v.Subject] = max(c.highest[v.Subject], v.Version)
	c.versions, c.nameBytes = c.versions+1, c.nameBytes+len(v.Subject)
	c.memory += v.Memory()
	if !v.Deleted {
		c.live.add(v)
	}
	for _, r := range v.References {
		c.users.add(usedBy(v, r), v)
	}
	c.byID.add(contextID{ContextOf(v.Subject), v.ID}, v)
	c.byGUID.add(v.GUID, v)
	if ContextOf(v.Subject) != DefaultContext {
		c.inContexts.add(subjectID{WithoutContext(v.Subject), v.ID}, v)
	}
	c.unindexed.add(familyOf(v), v)
	c.count(v.ID)
}

func (c *Catalog) drop(subject string, version int) {
	v := c.subjects[subject][version]
	if v == nil {
		return
	}
	delete(c.subjects[subject], version)
	if len(c.subjects[subject]) == 0 {
		delete(c.subjects, subject)
		delete(c.highest, subject)
	} else if version == c.highest[subject] {
		c.highest[subject] = slices.Max(slices.Collect(maps.Keys(c.subjects[subject])))
	}
	c.versions, c.nameBytes = c.versions-1, c.nameBytes-len(subject)
	c.memory -= v.Memory()
	c.live.remove(v)
	for _, r := range v.References {
		c.users.remove(usedBy(v, r), v)
	}
	c.byID.remove(contextID{ContextOf(subject), v.ID}, v)
	c.byGUID.remove(v.GUID, v)
	c.inContexts.remove(subjectID{WithoutContext(subject), v.ID}, v)
	c.unindexed.remove(familyOf(v), v)
	if d := v.identities[Exactly].Load(); d != nil {
		c.byIdentity.remove(identityKey{ContextOf(subject), *d}, v)
	}
}

// given returns nil for a JSON null, which means the same as no value.
func given(v json.RawMessage) json.RawMessage {
	if string(v) == "null" {
		return nil
	}
	return v
}

// DefaultContext is the context of subjects that name none.
const DefaultContext = "."

// ContextOf returns the context that a subject's name begins with, as in ":.staging:orders-value". Each context has ids of its
// own, so that the schemas of several registries can be in one.
func ContextOf(subject string) string {
	if rest, ok := strings.CutPrefix(subject, ":."); ok {
		if name, _, ok := strings.Cut(rest, ":"); ok {
			return "." + name
		}
	}
	return DefaultContext
}

// WithoutContext returns the name of a subject in its context. It is "" for what concerns all subjects, or a whole context.
func WithoutContext(subject string) string {
	if context := ContextOf(subject); context != DefaultContext {
		return strings.TrimPrefix(subject, ":"+context+":")
	}
	return subject
}

// InContext returns the full name of a subject in a context. A name that has a context keeps it.
func InContext(context, subject string) string {
	if subject, ok := strings.CutPrefix(subject, ":.:"); ok {
		return subject
	}
	if context == DefaultContext || strings.HasPrefix(subject, ":.") {
		return subject
	}
	return ":" + context + ":" + subject
}
