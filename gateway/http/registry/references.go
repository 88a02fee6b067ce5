package registry

import (
	"slices"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/catalog"
)

// Limits of what a schema may refer to, directly and through others.
const (
	maxDependencies    = 1000
	maxDependencyBytes = 8 << 20
)

// dependencies collects the schemas that one refers to, each once and after those that it refers to itself. A name stands for the first
// schema that is found under it, depth first, as it does in Confluent's serializers.
type dependencies struct {
	find  func(*catalog.Version, schema.Reference) *catalog.Version
	top   *catalog.Version
	seen  map[string]*catalog.Version // by the name of the reference
	all   []schema.Dependency
	bytes int
	// equal has the pairs of versions that were compared, as many references can repeat one.
	equal map[[2]*catalog.Version]bool
	// conflict is set if a reference resolves to a schema other than the one that it names, and a new schema must not do that.
	conflict error
	// deleted is set if a reference names a soft-deleted version, which only stored schemas may.
	deleted error
	// shadowed is the name of an indirect reference that resolves to another version of its subject, which is usual and allowed.
	shadowed string
}

func resolve(c *catalog.Catalog, v *catalog.Version) (*dependencies, error) {
	d := &dependencies{find: c.Resolve, top: v, seen: map[string]*catalog.Version{}, equal: map[[2]*catalog.Version]bool{}}
	return d, d.add(v)
}

// resolveNew is resolve for a schema that would be added to a subject with this history.
func resolveNew(c *catalog.Catalog, v *catalog.Version, h history) (*dependencies, error) {
	d, err := resolve(c, v)
	if err == nil && !h.lenient() {
		err = d.deleted
	}
	return d, err
}

func (d *dependencies) add(v *catalog.Version) error {
	for _, r := range v.References {
		used := d.find(v, r)
		if used != nil && used.Deleted && d.deleted == nil { // the client may not be allowed to see the subject of an indirect one
			d.deleted = fail(invalidSchema, "the reference %q names a soft-deleted version: refer to one that is not deleted", r.Name)
		}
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
	pair := [2]*catalog.Version{got, want}
	if _, compared := d.equal[pair]; !compared && want != nil && got != want {
		d.equal[pair] = got.Schema == want.Schema && slices.Equal(got.References, want.References)
	}
	switch {
	case d.conflict != nil, got == want, d.equal[pair]:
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

// pinReferences replaces the version -1 in the references of a new schema with the latest one, so that its meaning never changes. An
// imported version can have -1, and keeps its id. v and the result are identified.
func (w *work) pinReferences(v *catalog.Version, normalize bool) (*catalog.Version, error) {
	if !slices.ContainsFunc(v.References, func(r schema.Reference) bool { return r.Version == catalog.Latest }) {
		return v, nil
	}
	if has, err := w.subjectHas(v, normalize); has || err != nil {
		return v, err
	}
	pinned := catalog.NewVersion(*v)
	pinned.References = slices.Clone(v.References)
	return pinned, w.step(func() error {
		_ = w.registry.store.latest(func(c *catalog.Catalog) error { // the closure returns no error
			for i, r := range v.References {
				if used := c.Resolve(v, r); used != nil {
					pinned.References[i].Version = used.Version
				}
			}
			return nil
		})
		return rejected(v, w.registry.identify(pinned, catalog.Exactly, w.memory))
	})
}

// readableDependencies is currentDependencies for a response that shows them. Its error names no subject.
func (q *request) readableDependencies(v *catalog.Version) ([]schema.Dependency, error) {
	var d *dependencies
	if err := q.registry.store.latest(func(c *catalog.Catalog) (err error) {
		d, err = resolve(c, v)
		return err
	}); err != nil {
		return nil, err
	}
	for _, used := range d.seen {
		if !q.sees(used.Subject) {
			return nil, denied(q.client, "this format needs READ on all subjects that the schema refers to, also indirectly")
		}
	}
	return d.all, nil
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
