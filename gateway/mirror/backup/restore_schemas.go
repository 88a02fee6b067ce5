package backup

import (
	"context"
	"fmt"
	"slices"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/schemas"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/schemaid"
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

// checkSchemas fails if the cluster would decode the restored records with other schemas than their own, and names the schemas that are
// not restored. It adds none.
func (r *restoring) checkSchemas(ctx context.Context) (err error) {
	if r.Name == msg.SchemasTopic {
		return r.prepareRegistry(ctx)
	}
	s := r.backup.Schemas
	if s == nil {
		if s, err = r.backup.findSchemas(r.Dir, catalog.New()); err != nil {
			return err
		}
	}
	if len(s.Missing)+len(s.Versions) == 0 {
		return nil
	}
	if r.sameCluster && r.SchemaContext == "" {
		r.SchemaContext = s.Context
	}
	if len(s.Doubtful) > 0 && !r.sameCluster && !r.AcceptLoss {
		return fmt.Errorf("%s, so the records may decode wrongly; nothing was created: confirm that with --accept-loss, and add "+
			"--skip-schemas to leave them out", describeDoubt(s.Doubtful))
	}
	here, _, err := r.registry().ReadPermitted(ctx)
	if err != nil && !schemas.IsDenied(err) && !r.AcceptLoss {
		return fmt.Errorf("%w; nothing was created: try again, or skip the check of the schemas with --accept-loss", err)
	} else if err != nil {
		here = catalog.New()
	}
	if err := r.checkMissingSchemas(here, s.Missing); err != nil {
		return err
	}
	from, byID, _ := s.inContext(r.backup.Topic, "."+r.SchemaContext)
	if _, conflicting := here.Compare(from, byID); len(conflicting) > 0 {
		if !r.AcceptLoss {
			return conflictError(conflicting)
		}
		r.SkipSchemas = true
	}
	if r.SkipSchemas && len(s.Versions) > 0 {
		fmt.Fprintf(r.Says, "warning: the schemas are not restored: %s\n", useOwnRegistry)
	}
	return nil
}

func (r *restoring) registry() *schemas.Registry {
	return &schemas.Registry{Client: r.Client, Clock: clock.System()}
}

func conflictError(ids []int) error {
	return fmt.Errorf("this cluster has other schemas under %s, so the records would decode wrongly; nothing was created: give the "+
		"backup's schemas a context of their own with --schema-context NAME, or leave them out with --accept-loss", schemas.ListIDs(ids))
}

// checkMissingSchemas fails if this cluster has schemas under the ids whose schemas the backup lacks, since they can't be compared, or if
// it would give these ids to later schemas.
func (r *restoring) checkMissingSchemas(here *catalog.Catalog, missing []string) error {
	if len(missing) == 0 {
		return nil
	}
	if !r.sameCluster && !r.AcceptLoss && r.SchemaContext == "" {
		named, err := r.backup.findSchemas(r.Dir, here)
		if err != nil {
			return err
		}
		taken := slices.DeleteFunc(named.IDs, func(id int) bool { return !slices.Contains(missing, schemaid.ID{Number: id}.String()) })
		if len(taken) > 0 {
			return fmt.Errorf("the backup lacks the schemas that its records name by %s, and this cluster may have other ones there, so "+
				"the records may decode wrongly; nothing was created: back up the topic with Read on its subjects, or confirm that with "+
				"--accept-loss", schemas.ListIDs(taken))
		}
		var free []string
		for _, id := range named.needed {
			if slices.Contains(missing, id.String()) {
				free = append(free, id.String())
			}
		}
		if len(free) > 0 && !r.SkipSchemas {
			return fmt.Errorf("the backup lacks the schemas that its records name by %s, so they would decode wrongly once this cluster "+
				"gives such an id to another schema; nothing was created: back up the topic with Read on its subjects, or add "+
				"--skip-schemas if the records have no schemas, or consumers use a registry outside this cluster", schemas.ListIDs(free))
		}
	}
	fmt.Fprintf(r.Says, "warning: records seem to name schemas by %s, and the backup lacks these: %s\n", schemas.ListIDs(missing),
		useOwnRegistry)
	return nil
}

// restoreSchemas adds the schemas to the registry. Without them, the ids of another cluster may stand for other schemas, now or later.
func (r *restoring) restoreSchemas(ctx context.Context) error {
	if r.SkipSchemas || r.backup.Schemas == nil || len(r.backup.Schemas.Versions) == 0 {
		return nil
	}
	from, byID, byGUID := r.backup.Schemas.inContext(r.backup.Topic, "."+r.SchemaContext)
	here := r.registry()
	var conflicting []int
	var added []record.Record
	err := here.Change(ctx, func() []record.Record {
		if _, conflicting = here.Catalog.Compare(from, byID); len(conflicting) > 0 {
			return nil
		}
		added = here.Catalog.Merge(from, slices.Concat(byID, byGUID), true)
		return added
	})
	switch {
	case len(conflicting) > 0:
		return conflictError(conflicting)
	case schemas.IsDenied(err) && hasAll(ctx, here, from, slices.Concat(byID, byGUID)):
	case err != nil && !r.sameCluster && !r.AcceptLoss:
		return fmt.Errorf("the schemas can't be restored, so the records may decode wrongly: %w; nothing was created: restore with Read, "+
			"Write and DescribeConfigs on topic %s, or leave the schemas out with --accept-loss", err, msg.SchemasTopic)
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
