package registry

import (
	"slices"

	"github.com/troupe/troupe/gateway/http/registry/catalog"
	"github.com/troupe/troupe/gateway/http/registry/schema"
)

// Limits of what a schema may refer to, directly and through others.
const (
	maxDependencies    = 1000
	maxDependencyBytes = 8 << 20
)

// dependencies collects the schemas that one refers to, each once and after those that it refers to itself. A name stands for the first
// schema that is found under it, depth first, as it does in Confluent's serializers.
type dependencies struct {
	catalog *catalog.Catalog
	top     *catalog.Version
	seen    map[string]*catalog.Version // by the name of the reference
	all     []schema.Dependency
	bytes   int
	// conflict is set if a reference resolves to a schema other than the one that it names, and a new schema must not do that.
	conflict error
	// shadowed is the name of an indirect reference that resolves to another version of its subject, which is usual and allowed.
	shadowed string
}

func resolve(c *catalog.Catalog, v *catalog.Version) (*dependencies, error) {
	d := &dependencies{catalog: c, top: v, seen: map[string]*catalog.Version{}}
	return d, d.add(v)
}

func (d *dependencies) add(v *catalog.Version) error {
	for _, r := range v.References {
		used := d.catalog.Referenced(v, r)
		if first := d.seen[r.Name]; first != nil {
			d.compare(r.Name, first, used, v == d.top)
			continue
		}
		switch {
		case used == nil && v != d.top: // the client may not be allowed to see the subject
			return fail(invalidSchema, "the indirect reference %q names a version that does not exist", r.Name)
		case used == nil:
			return fail(invalidSchema, "the reference %q names version %d of subject %q, which does not exist", r.Name, r.Version,
				r.Subject)
		case used.Language() != v.Language():
			return fail(invalidSchema, "the reference %q names a schema of type %s, but this one is %s", r.Name, used.Language(),
				v.Language())
		}
		d.seen[r.Name] = used
		d.bytes += len(used.Schema)
		if len(d.seen) > maxDependencies || d.bytes > maxDependencyBytes {
			return fail(invalidSchema, "the schema refers to more than %d others, or to more than %d bytes", maxDependencies,
				maxDependencyBytes)
		}
		if err := d.add(used); err != nil {
			return err
		}
		d.all = append(d.all, schema.Dependency{Name: r.Name, Text: used.Schema})
	}
	return nil
}

// compare notes whether a reference that wants one version gets another schema. Its messages name no subject, as they may be hidden.
func (d *dependencies) compare(name string, got, want *catalog.Version, direct bool) {
	switch {
	case d.conflict != nil, want != nil && got.Schema == want.Schema && slices.Equal(got.References, want.References):
	case want != nil && got.Subject != want.Subject:
		d.conflict = fail(invalidSchema, "the reference name %q stands for different schemas in two subjects, directly or through "+
			"other references: give them different names", name)
	case direct:
		d.conflict = fail(invalidSchema, "the reference %q would resolve to version %d, which an earlier reference brings along: "+
			"use that version, or list this reference first", name, got.Version)
	default:
		d.shadowed = name
	}
}

// pinReferences replaces the version -1 in the references of a new schema with the latest one, so that its meaning never changes.
func (w *work) pinReferences(v *catalog.Version) error {
	if !slices.ContainsFunc(v.References, func(r schema.Reference) bool { return r.Version == catalog.Latest }) {
		return nil
	}
	return w.view(func(*catalog.Catalog) int { return 0 }, func(c *catalog.Catalog) error {
		for i, r := range v.References[:min(len(v.References), maxDependencies)] {
			if used := c.Referenced(v, r); used != nil {
				v.References[i].Version = used.Version
			}
		}
		return nil
	})
}

// currentDependencies returns everything that a version refers to now.
func (r *Registry) currentDependencies(v *catalog.Version) (all []schema.Dependency, err error) {
	err = r.store.latest(func(c *catalog.Catalog) error {
		d, err := resolve(c, v)
		all = d.all
		return err
	})
	return all, err
}
