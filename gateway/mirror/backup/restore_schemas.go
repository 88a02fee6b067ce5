package backup

import (
	"context"
	"fmt"
	"slices"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/schemas"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/wal/record"
)

// inContext returns the schemas as a catalog, and the versions that records name by id and by GUID. The backups of earlier releases
// have every subject that shares an id, so the topic's are chosen again.
func (s *Schemas) inContext(topic, context string) (all *catalog.Catalog, byID, byGUID []*catalog.Version) {
	var versions []*catalog.Version
	for _, v := range subjectsOf(topic, s.found(), catalog.Of(s.Versions)) {
		moved := *v
		moved.Subject = catalog.InContext(context, v.Subject)
		versions = append(versions, &moved)
	}
	all = catalog.Of(versions)
	for _, id := range s.found() {
		if id.Number != 0 {
			byID = append(byID, all.ByID(context, id.Number)...)
		} else {
			byGUID = append(byGUID, all.ByGUID(id.GUID)...)
		}
	}
	return all, byID, byGUID
}

const useOwnRegistry = "decode the records only with the registry that they were written with"

// warnOfSchemas names the schemas that are not restored.
func (r *restoring) warnOfSchemas() (err error) {
	s := r.backup.Schemas
	if s == nil {
		if s, err = r.backup.findSchemas(r.Dir, catalog.New(), r.Says); err != nil {
			return err
		}
	}
	if len(s.Missing) > 0 {
		fmt.Fprintf(r.Says, "warning: records seem to name schemas by %s, and the backup lacks these: %s\n", schemas.ListIDs(s.Missing),
			useOwnRegistry)
	}
	if r.SkipSchemas && len(s.Versions) > 0 {
		fmt.Fprintf(r.Says, "warning: the schemas are not restored: %s\n", useOwnRegistry)
	}
	return nil
}

// restoreSchemas adds the schemas to the registry, or only checks their ids. A registry that can't be read or changed causes a warning,
// since a restore needs no permission on it.
func (r *restoring) restoreSchemas(ctx context.Context, validateOnly bool) error {
	if r.SkipSchemas || r.backup.Schemas == nil || len(r.backup.Schemas.Versions) == 0 {
		return nil
	}
	from, byID, byGUID := r.backup.Schemas.inContext(r.backup.Topic, "."+r.SchemaContext)
	here := schemas.Registry{Client: r.Client, Clock: clock.System()}
	var conflicting []int
	var added []record.Record
	err := here.Change(ctx, func() []record.Record {
		if _, conflicting = here.Catalog.Compare(from, byID); len(conflicting) > 0 || validateOnly {
			return nil
		}
		added = here.Catalog.Merge(from, slices.Concat(byID, byGUID), true)
		return added
	})
	switch {
	case len(conflicting) > 0:
		return fmt.Errorf("this cluster has other schemas under %s, so the records would decode wrongly; nothing was created: give the "+
			"backup's schemas a context of their own with --schema-context NAME, or leave them out with --skip-schemas",
			schemas.ListIDs(conflicting))
	case validateOnly:
	case schemas.IsDenied(err) && hasAll(ctx, &here, from, slices.Concat(byID, byGUID)):
	case err != nil:
		fmt.Fprintf(r.Says, "warning: the schemas are not restored, so %s: %v\n", useOwnRegistry, err)
	case r.SchemaContext != "":
		fmt.Fprintf(r.Says, "warning: the schemas are in a context: consumers must add /contexts/.%s to the registry's URL\n",
			r.SchemaContext)
	case len(added) > 0 && !r.Quiet:
		fmt.Fprintf(r.Says, "schema versions added to the registry: %d\n", len(added))
	}
	return nil
}

// hasAll reports whether the subjects that the client may read have some versions already, as after a backup in the same cluster.
func hasAll(ctx context.Context, here *schemas.Registry, from *catalog.Catalog, versions []*catalog.Version) bool {
	permitted, _, err := here.ReadPermitted(ctx)
	if err != nil {
		return false
	}
	missing, conflicting := permitted.Compare(from, versions)
	return len(missing)+len(conflicting) == 0
}

// completeRegistry restores a backup of the registry's own topic if the restores of other topics have created that, so that the topics of
// a cluster can be restored in any order. It returns exists if the registry has anything that the backup would overwrite.
func (r *restoring) completeRegistry(ctx context.Context, exists error) error {
	var records []record.Record
	from := catalog.New()
	if err := r.backup.eachRecord(r.Dir, func(one *record.Record) {
		records = append(records, record.Record{Key: slices.Clone(one.Key), Value: slices.Clone(one.Value)})
		_ = from.Apply(*one) // the registry skips what it can't read, too
	}); err != nil {
		return err
	}
	here := schemas.Registry{Client: r.Client, Clock: clock.System()}
	if err := here.Read(ctx); err != nil {
		return exists
	}
	_, conflicting := here.Catalog.Compare(from, from.All())
	if len(conflicting) > 0 || slices.ContainsFunc(here.Catalog.All(), func(ours *catalog.Version) bool {
		theirs := from.Version(ours.Subject, ours.Version)
		return theirs != nil && theirs.ID != ours.ID
	}) {
		return exists
	}
	for len(records) > 0 {
		n, overtaken := 0, false
		for size := 0; n < len(records) && size < restoreRequestBytes; n++ {
			size += len(records[n].Key) + len(records[n].Value)
		}
		err := here.Change(ctx, func() []record.Record {
			overtaken = here.HasOwn
			if overtaken {
				return nil
			}
			return records[:n]
		})
		if overtaken {
			return exists
		}
		if err != nil {
			return err
		}
		records = records[n:]
	}
	fmt.Fprintf(r.Says, "other restores have created %s, so its records follow theirs, at other offsets\n", msg.SchemasTopic)
	return nil
}
