package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// quota is one quota. Equal entities share their pointer, so that quotas can be compared.
type quota struct {
	entity *kadm.ClientQuotaEntity
	key    string
	value  float64
}

func (i *Importer) listQuotas(ctx context.Context) (r rules[quota], err error) {
	if err := i.unsupported[kmsg.DescribeClientQuotas]; err != nil {
		return r, fmt.Errorf("quotas: %w; set them with `troupe quota set`", err)
	}
	from, err := i.source.DescribeClientQuotas(ctx, false, nil)
	if errors.Is(err, kerr.UnsupportedVersion) {
		return r, nil // the source has no quotas of this kind
	}
	if err != nil {
		return r, fmt.Errorf("requesting the quotas of the source: %w", i.from.explain(err, "DescribeConfigs on the cluster"))
	}
	to, err := i.target.DescribeClientQuotas(ctx, false, nil)
	if err != nil {
		return r, fmt.Errorf("requesting the quotas of this cluster: %w", i.to.explain(err, "DescribeConfigs on the cluster"))
	}
	entities := map[string]*kadm.ClientQuotaEntity{}
	byName := func(described kadm.DescribedClientQuotas) map[string]quota {
		all := map[string]quota{}
		for _, q := range described {
			name := entityName(q.Entity)
			if entities[name] == nil {
				entities[name] = &q.Entity
			}
			for _, v := range q.Values {
				all[v.Key+" of "+name] = quota{entities[name], v.Key, v.Value}
			}
		}
		return all
	}
	return rules[quota]{source: byName(from), here: byName(to)}, nil
}

// entityName names what a quota is for, whatever the order of its parts. It is part of the quota's key in the ledger.
func entityName(e kadm.ClientQuotaEntity) string {
	parts := make([]string, len(e))
	for n, part := range e {
		if parts[n] = "the default " + part.Type; part.Name != nil {
			parts[n] = fmt.Sprintf("%s %q", part.Type, *part.Name)
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, " and ")
}

func (i *Importer) quotas() ruleKind[quota] {
	set := func(ctx context.Context, quotas []quota) (int, error) { return i.alterQuotas(ctx, quotas, false) }
	remove := func(ctx context.Context, quotas []quota) (int, error) { return i.alterQuotas(ctx, quotas, true) }
	return ruleKind[quota]{name: quotaKind, list: i.listQuotas, add: set, remove: remove,
		version: func(q quota) string { return fmt.Sprint(q.value) }}
}

func (i *Importer) copyQuotas(ctx context.Context) error {
	err := i.quotas().follow(ctx, i)
	if errors.Is(err, errOldSource) {
		i.warn(quotaKind, fmt.Sprintf("not copied: %v", err))
		return nil
	}
	return err
}

// alterQuotas sets or removes quotas, and returns the number of entities that have changed.
func (i *Importer) alterQuotas(ctx context.Context, quotas []quota, remove bool) (changed int, err error) {
	ops := map[*kadm.ClientQuotaEntity][]kadm.AlterClientQuotaOp{}
	for _, q := range quotas {
		ops[q.entity] = append(ops[q.entity], kadm.AlterClientQuotaOp{Key: q.key, Value: q.value, Remove: remove})
	}
	var entries []kadm.AlterClientQuotaEntry
	for entity := range ops {
		entries = append(entries, kadm.AlterClientQuotaEntry{Entity: *entity, Ops: ops[entity]})
	}
	altered, err := i.target.AlterClientQuotas(ctx, entries)
	if err != nil {
		return 0, fmt.Errorf("changing quotas: %w", err)
	}
	for _, a := range altered {
		if a.Err == nil {
			changed++
			continue
		}
		cause := i.to.explain(why(a.Err, a.ErrMessage), "AlterConfigs on the cluster")
		err = errors.Join(err, fmt.Errorf("changing the quota of %s: %w", entityName(a.Entity), cause))
	}
	return changed, err
}

// countEntities returns the number of entities that lack a quota here.
func countEntities(r rules[quota]) int {
	entities := map[*kadm.ClientQuotaEntity]bool{}
	for _, name := range r.missing() {
		entities[r.source[name].entity] = true
	}
	return len(entities)
}
