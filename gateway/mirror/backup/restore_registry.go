package backup

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/schemas"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/wal/record"
)

// This file restores the topic of the schema registry, whose ids the records of all other topics name.

// idsAfterLoss is the least configs.MinSchemaID of a cluster that has deleted or lost its registry.
const idsAfterLoss = 100_000_000 + schemas.SkippedIDs

func (r *restoring) readRegistry() (from *catalog.Catalog, records []record.Record, _ error) {
	from = catalog.New()
	err := r.backup.eachRecord(r.Dir, func(one *record.Record) {
		records = append(records, record.Record{Key: slices.Clone(one.Key), Value: slices.Clone(one.Value)})
		_ = from.Apply(*one) // the registry skips what it can't read, too
	})
	return from, records, err
}

func (r *restoring) prepareRegistry(ctx context.Context) error {
	from, _, err := r.readRegistry()
	if err != nil {
		return err
	}
	return r.guardIDs(ctx, from)
}

// guardIDs keeps an id from standing for two schemas: one of a registry that this cluster has had, and one of the backup; or one that the
// original has registered after the backup, and a new one.
func (r *restoring) guardIDs(ctx context.Context, from *catalog.Catalog) error {
	const lost = "warning: schemas that were registered after this backup are lost"
	first := from.LastID() + schemas.SkippedIDs
	lowest, err := r.registry().LowestID(ctx)
	if lowest >= idsAfterLoss && lowest != first && !r.sameCluster && !r.AcceptLoss { // an earlier attempt has set it to first
		if err := r.checkNoRecords(ctx); err != nil {
			return err
		}
	}
	if err == nil && lowest < first {
		err = r.registry().SetLowestID(ctx, first)
	}
	switch {
	case err == nil:
		fmt.Fprintf(r.Says, "%s; new schemas get ids from %d on\n", lost, max(first, lowest))
	case r.AcceptLoss:
		fmt.Fprintf(r.Says, "%s, and new ones may get their ids; before any is registered, use `troupe cluster config` to raise %s to %d: "+
			"%v\n", lost, configs.MinSchemaID, first, err)
	default:
		return fmt.Errorf("new schemas could get the ids of those that were registered after this backup, since %s can't be raised to %d: "+
			"%w; nothing was created: restore with DescribeConfigs and AlterConfigs on the cluster, or confirm that with --accept-loss",
			configs.MinSchemaID, first, err)
	}
	return nil
}

// checkNoRecords fails if a topic has records, which may name the schemas of the registry that is gone.
func (r *restoring) checkNoRecords(ctx context.Context) error {
	ends, err := r.cluster.ListEndOffsets(ctx)
	if err != nil {
		return fmt.Errorf("looking for topics with records: %w", err)
	}
	var used []string
	ends.Each(func(end kadm.ListedOffset) {
		if (end.Err != nil || end.Offset > 0) && !configs.Unbounded(end.Topic) {
			used = append(used, end.Topic)
		}
	})
	if used == nil {
		return nil
	}
	return fmt.Errorf("this cluster has had a schema registry, and the backup may be of another one, so the records of topics such as %s "+
		"may decode wrongly with its schemas; nothing was created: restore only the topics that you need, which bring their schemas, or "+
		"confirm that with --accept-loss", slices.Min(used))
}

// completeRegistry restores a backup of the registry's own topic if the restores of other topics have created that, so that the topics of
// a cluster can be restored in any order. It returns exists if the registry has anything that the backup would overwrite.
func (r *restoring) completeRegistry(ctx context.Context, exists error) error {
	from, records, err := r.readRegistry()
	if err != nil {
		return err
	}
	here := r.registry()
	if err := here.Read(ctx); err != nil {
		return exists
	}
	_, conflicting := here.Catalog.Compare(from, from.All())
	if here.HasOwn || len(conflicting) > 0 || slices.ContainsFunc(here.Catalog.All(), func(ours *catalog.Version) bool {
		theirs := from.Version(ours.Subject, ours.Version)
		return theirs != nil && theirs.ID != ours.ID
	}) {
		return exists
	}
	if err := r.guardIDs(ctx, from); err != nil {
		return err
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
