package backup

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"unicode/utf8"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/schemas"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/wal/record"
)

// Schemas are those that the records of a backup name.
type Schemas struct {
	// IDs and GUIDs are what the records name, and Missing the ids of which the backup has no schema.
	IDs     []int    `json:"ids,omitempty"`
	GUIDs   []string `json:"guids,omitempty"`
	Missing []string `json:"missing,omitempty"`
	// Versions are all versions of the topic's subjects, and of the subjects that these refer to.
	Versions []*catalog.Version `json:"versions,omitempty"`
	// Context is where the registry had them, without its dot. Their subjects are stored without it.
	Context string `json:"context,omitempty"`
	// Doubtful are the IDs for which the records may mean the schema of another context.
	Doubtful []int `json:"doubtful,omitempty"`

	// named has all ids of the records, and bySubject those of the keys and of the values. They are not stored.
	named     []schemaid.ID
	bySubject map[string]map[schemaid.ID]bool
	// needed are those of Missing that are no coincidence, since most keys or most values name a schema. They are not stored.
	needed []schemaid.ID
	// likely are those of Missing that are no coincidence if the registry hides such an id: needed ones, those of headers, and those among
	// text. They are not stored.
	likely []schemaid.ID
}

// found returns IDs and GUIDs.
func (s *Schemas) found() (ids []schemaid.ID) {
	for _, number := range s.IDs {
		ids = append(ids, schemaid.ID{Number: number})
	}
	for _, text := range s.GUIDs {
		guid, _ := schemaid.ParseGUID(text)
		ids = append(ids, schemaid.ID{GUID: guid})
	}
	return ids
}

// readSchemas adds the schemas. It follows the records, as each schema is registered before its first record is written.
func (b *backingUp) readSchemas(ctx context.Context) (err error) {
	source := &schemas.Registry{Client: b.Client, Clock: clock.System()}
	registry, whole, unread := source.ReadPermitted(ctx)
	why := "this cluster's registry has none for them"
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case unread != nil:
		registry, why = catalog.New(), unread.Error()
	case !whole:
		why += ", or you lack Read on their subjects or on those that they refer to"
	}
	hidesAnother := func(id int) bool { return !whole && source.MayHideAnother(id) }
	if b.backup.Schemas, err = b.backup.findSchemasInContexts(b.Dir, registry, hidesAnother); err != nil {
		return err
	}
	const lacking = "records seem to name schemas by %s, and the backup lacks these: %s"
	switch s := b.backup.Schemas; {
	case (unread != nil || !whole) && s.lacksHidden(source):
		b.lacks(lacking, schemas.ListIDs(s.Missing), why)
	case len(s.Missing) > 0:
		fmt.Fprintf(b.Says, "warning: "+lacking+"\n", schemas.ListIDs(s.Missing), why)
	}
	if b.backup.Schemas.refersToDefault() {
		b.lacks("the topic's schemas refer to some in the default context, which the backup lacks: back up %s, too", msg.SchemasTopic)
	}
	if doubtful := b.backup.Schemas.Doubtful; len(doubtful) > 0 {
		fmt.Fprintf(b.Says, "warning: %s, so a restore in another cluster needs --accept-loss\n", describeDoubt(doubtful))
	}
	return nil
}

// lacksHidden reports whether the records name a schema that the source has left out. Ids that no hidden subject can have are of another
// registry, or a coincidence. The topic's own subjects lack the versions that refer to hidden ones.
func (s *Schemas) lacksHidden(source *schemas.Registry) bool {
	for subject, named := range s.bySubject {
		for _, id := range source.ListedIDs(subject) {
			if named[id] && slices.Contains(s.Missing, id.String()) {
				return true
			}
		}
	}
	return slices.ContainsFunc(s.likely, source.MayHide)
}

// findSchemas looks up the schemas that the records name in the default context.
func (b *Backup) findSchemas(dir string, registry *catalog.Catalog) (*Schemas, error) {
	keys, values := newNamedIDs(registry, b.Topic+"-key"), newNamedIDs(registry, b.Topic+"-value")
	err := b.eachRecord(dir, func(r *record.Record) {
		keys.add(schemaid.Key(r))
		values.add(schemaid.Value(r))
	})
	ids := slices.AppendSeq(slices.Collect(maps.Keys(keys.ids)), maps.Keys(values.ids))
	slices.SortFunc(ids, func(a, b schemaid.ID) int {
		return cmp.Or(cmp.Compare(a.Number, b.Number), slices.Compare(a.GUID[:], b.GUID[:]))
	})
	s := &Schemas{named: slices.Compact(ids),
		bySubject: map[string]map[schemaid.ID]bool{b.Topic + "-key": keys.ids, b.Topic + "-value": values.ids}}
	for _, id := range s.named {
		var named []*catalog.Version
		if keys.ids[id] && !keys.numbers || values.ids[id] && !values.numbers {
			named = registry.Named(id)
		}
		switch {
		case len(named) == 0:
			s.Missing = append(s.Missing, id.String())
			if keys.needs(id) || values.needs(id) {
				s.needed = append(s.needed, id)
			}
			if keys.isLikely(id) || values.isLikely(id) {
				s.likely = append(s.likely, id)
			}
		case id.Number == 0:
			s.GUIDs = append(s.GUIDs, id.String())
		default:
			s.IDs = append(s.IDs, id.Number)
		}
	}
	s.Versions = subjectsOf(b.Topic, s.found(), registry)
	return s, err
}

// eachRecord leaves out what can't be decoded: a topic that does not validate its records may have such batches, and is still backed up.
func (b *Backup) eachRecord(dir string, visit func(*record.Record)) error {
	var current record.Record // one for all, as it escapes
	decode := func(batch record.Batch) error {
		for r, err := range batch.Records() {
			if err == nil {
				current = r
				visit(&current)
			}
		}
		return nil
	}
	for _, p := range b.Partitions {
		for _, f := range p.Files {
			if err := eachBatchOfFile(filepath.Join(dir, filepath.Base(f.Name)), decode); err != nil {
				return err
			}
		}
	}
	return nil
}

// namedIDs collects the ids in the keys, or in the values. Any binary data may look as if it had one.
type namedIDs struct {
	registry *catalog.Catalog
	ids      map[schemaid.ID]bool
	// numbers is set while all may be 64-bit integers, most of which begin with a zero. Their ids count as missing, so that a
	// coincidence causes a warning, and fails no restore.
	numbers bool
	// lead is by how many the keys or values with an id outnumber those without one, and texts how many of the latter are text.
	lead, texts int64
	// inHeader has the ids that a header names.
	inHeader map[schemaid.ID]bool
}

// idsListed is the number of ids from which on those without a schema are not collected.
const idsListed = 1000

func newNamedIDs(registry *catalog.Catalog, subject string) *namedIDs {
	return &namedIDs{registry: registry, ids: map[schemaid.ID]bool{}, inHeader: map[schemaid.ID]bool{},
		numbers: registry.CountOf(subject) == 0}
}

func (n *namedIDs) needs(id schemaid.ID) bool { return n.ids[id] && !n.numbers && n.lead > 0 }

// isLikely is needs without the votes of text, which never begins with a zero, and so is no sign that other values do by chance.
func (n *namedIDs) isLikely(id schemaid.ID) bool {
	return n.inHeader[id] || n.ids[id] && !n.numbers && n.lead+n.texts > 0
}

// isText excludes data that begins with a small tag, since the tag of other values may be zero.
func isText(data []byte) bool {
	return len(data) > 0 && data[0] >= '\t' && bytes.IndexByte(data, 0) < 0 && utf8.Valid(data)
}

func (n *namedIDs) add(p schemaid.Part) {
	id, _, named := p.Schema()
	if !named || id == (schemaid.ID{}) {
		n.lead -= int64(min(len(p.Data), 1))
		if isText(p.Data) {
			n.texts++
		}
		return
	}
	n.lead++
	n.numbers = n.numbers && len(p.Data) == 8 && p.Header == nil
	if !n.ids[id] && (len(n.ids) < idsListed || len(n.registry.Named(id)) > 0) {
		n.ids[id] = true
	}
	if p.Header != nil && n.ids[id] {
		n.inHeader[id] = true
	}
}
