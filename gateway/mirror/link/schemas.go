package link

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/mirror/schemas"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/wal/record"
)

// selectsSchemas reports whether a link makes the source's registry that of this cluster.
func selectsSchemas(link *msg.ClusterLink) bool {
	return link.Settings.Prefix == "" && filterOf(&link.Settings).Selects(msg.SchemasTopic)
}

// sharesRegistry reports whether this cluster's registry is, or is going to be, the copy of the source's.
func sharesRegistry(image *metadata.Image, link *msg.ClusterLink) bool {
	_, exists := image.Topic(msg.SchemasTopic)
	return selectsSchemas(link) && (!exists || linkOf(image, msg.SchemasTopic) == link.Name || stateOf(image, link, msg.SchemasTopic) != "")
}

// withRegistries connects to the registries of both clusters for the time of use.
func (m *Manager) withRegistries(ctx context.Context, link *msg.ClusterLink, source, here *schemas.Registry, use func() error) (err error) {
	source.Clock, here.Clock = m.clock, m.clock
	if source.Client, err = m.connector(link)(ctx); err != nil {
		return err
	}
	defer source.Client.Close()
	if found, err := kadm.NewClient(source.Client).BrokerMetadata(ctx); err != nil {
		return fmt.Errorf("listing the source's nodes: %w", err)
	} else if found.Cluster != link.SourceCluster {
		return fmt.Errorf("the source's address leads to cluster %s, want %s", found.Cluster, link.SourceCluster)
	}
	if here.Client, err = m.o.Connect(); err != nil {
		return err
	}
	defer here.Client.Close()
	return use()
}

// compareSchemas returns the warnings for a link that copies records without their schemas.
func (m *Manager) compareSchemas(ctx context.Context, link *msg.ClusterLink, source, here *schemas.Registry) (warnings []string,
	err error) {
	err = m.withRegistries(ctx, link, source, here, func() (err error) {
		warnings, err = schemas.Uncopied(ctx, source, here)
		return err
	})
	if err != nil {
		return []string{schemas.Unchecked(err)}, err
	}
	return warnings, nil
}

// compareSchemasEvery is how often the coordinator compares separate registries.
const compareSchemasEvery = 30 * time.Second

// watchSchemas keeps the warnings about schemas up to date, and the conflicts that a failover needs to know without the source.
func (r *runner) watchSchemas(ctx context.Context, link *msg.ClusterLink) {
	var source, here schemas.Registry
	pause, noted := retryPause, false
	var conflicts []int
	for ok := true; ok; ok = clock.Sleep(ctx, r.manager.clock, pause) {
		if !r.manager.coordinates() || sharesRegistry(r.manager.image(), link) {
			source, here, pause, noted = schemas.Registry{}, schemas.Registry{}, retryPause, false
			r.schemaWarnings.Store(nil)
			continue
		}
		warnings, err := r.manager.compareSchemas(ctx, link, &source, &here)
		if err == nil {
			found := schemas.Conflicts(source.Catalog, here.Catalog, filterOf(&link.Settings).Selects)
			if !noted || !slices.Equal(found, conflicts) {
				conflicts = found
				noted = r.manager.withStandby(link, func(s *importer.Standby) error { return s.NoteSchemaConflicts(ctx, found) }) == nil
			}
		}
		if ctx.Err() == nil && (err == nil || r.schemaWarnings.Load() == nil) { // a conflict outlasts the source
			r.schemaWarnings.Store(&warnings)
		}
		pause = compareSchemasEvery
		if schemas.IsDenied(err) { // each attempt is a line in the source's audit log
			pause = time.Hour
		}
	}
}

// schemaConflicts names the ids that stood for other schemas here when the registries were last compared.
func (c *change) schemaConflicts(ctx context.Context) (losses []string) {
	if sharesRegistry(c.image, &c.link) {
		return nil
	}
	_ = c.m.withStandby(&c.link, func(s *importer.Standby) error { // nothing that fails may hold up a failover
		ids, err := s.SchemaConflicts(ctx)
		if len(ids) > 0 {
			losses = []string{schemas.DescribeConflicts(ids)}
		}
		return err
	})
	return losses
}

const (
	// idBlock is how many ids the source may have given that were not copied.
	idBlock = 100_000
	// assumedLastID stands for the last id of a registry that can't be read.
	assumedLastID = 100_000_000
)

// firstIDAfterFailover returns the start of a block of ids that is at least one block after the last known id. The two clusters take
// alternate blocks: the source may have skipped ids in a failover of its own, which shows only once one of its new schemas is copied.
func firstIDAfterFailover(last int, cluster, source string) int {
	block := last/idBlock + 2
	if (block%2 == 0) != (cluster < source) {
		block++
	}
	return block * idBlock
}

// reserveSchemaIDs keeps the registry from reusing ids that were not copied, before a failover opens it. That also concerns a registry
// of which nothing was copied yet. A failure is only a warning, since nothing may hold up a failover.
func (c *change) reserveSchemaIDs(ctx context.Context, opening []linkapi.TopicStatus) {
	_, exists := c.image.Topic(msg.SchemasTopic)
	opens := slices.ContainsFunc(opening, func(t linkapi.TopicStatus) bool { return t.Topic == msg.SchemasTopic })
	if !opens && (exists || !selectsSchemas(&c.link)) {
		return
	}
	last := 0
	if exists {
		last = c.m.lastSchemaID(ctx)
	}
	c.skipSchemaIDs(ctx, last, "the source may have used lower ones")
}

// skipSchemaIDs has the registry continue in a later block of ids. The present minimum counts as used, since the source may have the same.
func (c *change) skipSchemaIDs(ctx context.Context, last int, reason string) {
	last = max(last, configs.MinSchemaIDOf(c.m.o.Admin.Configs.Broker(c.image)))
	first := firstIDAfterFailover(last, c.image.ClusterID(), c.link.SourceCluster)
	q, err := admin.Await(c.m.o.Admin, decisionTimeout, func() *msg.AlterConfigs {
		return &msg.AlterConfigs{ValidateOnly: c.DryRun, Resources: []*msg.AlteredResource{{Type: msg.BrokerResource,
			Ops: []msg.ConfigOp{{Kind: msg.ConfigSet, Name: configs.MinSchemaID, Value: new(strconv.Itoa(first))}}}}}
	})
	if err == nil {
		err = q.Resources[0].Err
	}
	if err != nil {
		c.out.Warnings = append(c.out.Warnings, fmt.Sprintf("new schemas may get the ids of some that were not copied; set %s=%d before "+
			"you register any: %v", configs.MinSchemaID, first, err))
		return
	}
	c.say("give new schemas the ids from %d on, as %s", first, reason)
}

func (m *Manager) lastSchemaID(ctx context.Context) int {
	client, err := m.o.Connect()
	if err != nil {
		return assumedLastID
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	here := schemas.Registry{Client: client, Clock: m.clock}
	if here.Read(ctx) != nil {
		return assumedLastID
	}
	return here.Catalog.LastID()
}

// recoverSchemas adds the schemas that only the closed source has, before a failback replaces its registry with this one. The records in
// its forks need them. A failure does not stop the failback, which needs no connection in this direction otherwise.
func (c *change) recoverSchemas(ctx context.Context) {
	isRegistry := func(p linkapi.Point) bool { return p.Topic == msg.SchemasTopic }
	if c.Handover.Planned || c.DryRun || !slices.ContainsFunc(c.Handover.Topics, isRegistry) {
		return
	}
	var source, here schemas.Registry
	var recovered, conflicting []int
	err := c.m.withRegistries(ctx, &c.link, &source, &here, func() error {
		if err := source.Read(ctx); err != nil {
			return err
		}
		return here.Change(ctx, func() []record.Record {
			theirs := source.Catalog.All()
			recovered, conflicting = here.Catalog.Compare(source.Catalog, theirs)
			theirs = slices.DeleteFunc(theirs, func(v *catalog.Version) bool { return !slices.Contains(recovered, v.ID) })
			return here.Catalog.Merge(source.Catalog, theirs, false)
		})
	})
	if err != nil {
		c.say("leave any schemas that were not copied in the source's fork of %s, so records with them don't decode: %v",
			msg.SchemasTopic, err)
	} else if len(recovered) > 0 {
		c.say("add the source's schemas with %s as soft-deleted versions, so that the records in forks decode", schemas.ListIDs(recovered))
	}
	if len(conflicting) > 0 {
		c.say("keep this cluster's schemas under %s: such records in forks DECODE WRONGLY, and the fork of %s has their schemas",
			schemas.ListIDs(conflicting), msg.SchemasTopic)
	}
}
