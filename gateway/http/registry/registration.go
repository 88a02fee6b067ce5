package registry

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/http/registry/catalog"
	"github.com/troupe/troupe/gateway/http/registry/schema"
	"github.com/troupe/troupe/wal/record"
)

// maxNumber is the highest id, since records have it in four bytes, and the highest version.
const maxNumber = math.MaxInt32

// registration adds a schema to a subject. It alternates between two steps: decide, under the store's lock, notes the state that the
// schema must be checked against, and check does that without the lock. When decide finds the state that was checked, it returns the
// record.
type registration struct {
	*work
	v         *catalog.Version
	normalize bool

	basis basis
	// valid is set if the schema was parsed, and compatible has the versions that it was compared with. Both hold for the level and
	// the references of basis.
	valid      bool
	compatible map[*catalog.Version]bool
	// result is the version that the subject has, or that was sent to the topic.
	result *catalog.Version
}

// basis is the state that a registration depends on.
type basis struct {
	mode, level string
	normalize   bool
	versions    []*catalog.Version
	used        []schema.Dependency
	// unresolved is why the references can't be resolved, and full why the subject can't have another version.
	unresolved, full error
}

var errUnchecked = errors.New("the schema has not been checked against the current state")

// add returns the id of a schema in its subject, which gets the schema if it does not have it.
func (w *work) add(v *catalog.Version, normalize bool) (int, error) {
	g := &registration{work: w, v: v, normalize: normalize}
	for {
		err := w.registry.store.change(w.ctx, g.decide)
		if err == nil {
			_ = w.registry.store.latest(func(c *catalog.Catalog) error { // the closure returns no error
				c.Adopt(g.result)
				return nil
			})
			return g.result.ID, nil
		}
		if !errors.Is(err, errUnchecked) {
			return 0, err
		}
		g.result = nil
		if err := w.step(g.check); err != nil {
			return 0, err
		}
		if g.result != nil {
			return g.result.ID, nil
		}
	}
}

func (g *registration) basisIn(c *catalog.Catalog) basis {
	subject, config := g.v.Subject, configOf(c, g.v.Subject)
	b := basis{mode: modeOf(c, subject), level: config.Level, normalize: g.normalize || isNormalizing(config),
		versions: c.Versions(subject, false), full: g.checkLimits(c)}
	b.used, b.unresolved = dependenciesOf(c, g.v)
	return b
}

// checkLimits returns an error if the version would exceed a configured limit. An import can replace a version.
func (g *registration) checkLimits(c *catalog.Catalog) error {
	if g.registry.o.Limits == nil || g.v.ID > 0 && c.Version(g.v.Subject, g.v.Version) != nil {
		return nil
	}
	maxSubjects, maxVersions := g.registry.o.Limits()
	subjects, _ := c.Count()
	switch versions := c.CountOf(g.v.Subject); {
	case versions == 0 && maxSubjects > 0 && subjects >= maxSubjects:
		return fail(notPermitted, "can't create subject %q: the registry has reached max.schema.subjects=%d; delete subjects with "+
			"permanent=true, or raise the limit", g.v.Subject, maxSubjects)
	case maxVersions > 0 && versions >= maxVersions:
		return fail(notPermitted, "can't add a version to subject %q: it has reached max.schema.versions=%d; delete versions with "+
			"permanent=true, or raise the limit", g.v.Subject, maxVersions)
	}
	return nil
}

// decide gives the schema its id and its version, or returns errUnchecked.
func (g *registration) decide(c *catalog.Catalog) ([]record.Record, error) {
	if err := g.stillNeed(msg.WriteOperation, g.v.Subject); err != nil {
		return nil, err
	}
	was, now := g.basis, g.basisIn(c)
	g.basis = now
	if now.level != was.level || now.unresolved != nil || !slices.Equal(now.used, was.used) {
		g.valid, g.compatible = false, map[*catalog.Version]bool{}
	}
	if !g.valid || now.full != nil || now.mode != was.mode || now.normalize != was.normalize || !c.Indexed(g.v) ||
		!slices.Equal(now.versions, was.versions) {
		return nil, errUnchecked
	}
	v := *g.v
	g.result = &v
	if now.mode == importing {
		return g.decideImport(c, &v)
	}
	var known bool
	if v.ID, known = c.IDOf(&v); !known {
		v.ID = c.NextID(catalog.ContextOf(v.Subject))
	}
	if v.ID > maxNumber {
		return nil, fail(internalError, "there is no id left: %d are used", v.ID-1)
	}
	v.Version = c.NextVersion(v.Subject)
	return c.Put(&v), nil
}

// decideImport adds a schema under the id and the version that it has in another registry.
func (g *registration) decideImport(c *catalog.Catalog, v *catalog.Version) ([]record.Record, error) {
	if max(v.ID, v.Version) > maxNumber {
		return nil, fail(unprocessableEntity, "the id %d or the version %d is above %d, the highest number", v.ID, v.Version, maxNumber)
	}
	if others := c.ByID(catalog.ContextOf(v.Subject), v.ID); len(others) > 0 && !others[0].Same(v, false) {
		return nil, fail(notPermitted, "the id %d belongs to another schema, of %s", v.ID, g.nameFor(others[0]))
	}
	if v.Version == 0 {
		v.Version = c.NextVersion(v.Subject)
	}
	if known := c.Version(v.Subject, v.Version); known != nil && !known.Same(v, false) {
		return nil, fail(notPermitted, "version %d of subject %q is another schema", v.Version, v.Subject)
	}
	return c.Put(v), nil
}

// check sets result if the subject has the schema. Otherwise it returns why the basis does not allow it, or prepares decide.
func (g *registration) check() error {
	v, b := g.v, g.basis
	known, err := g.find(b.versions, v, b.normalize)
	if err != nil || known != nil && (v.ID == 0 || v.ID == known.ID) && (v.Version == 0 || v.Version == known.Version) {
		g.result = known
		return err
	}
	if err := cmp.Or(g.checkMode(), b.full, b.unresolved); err != nil {
		return err
	}
	var against []*catalog.Version
	if b.mode != importing {
		against = slices.DeleteFunc(comparedAt(b.level, b.versions), func(old *catalog.Version) bool { return g.compatible[old] })
	}
	if err := g.checkCompatible(against); err != nil {
		return err
	}
	return g.index()
}

// index identifies the versions that could have the same schema, and so its id.
func (g *registration) index() error {
	var unindexed []*catalog.Version
	_ = g.registry.store.latest(func(c *catalog.Catalog) error { // the closure returns no error
		unindexed = c.Unindexed(g.v)
		return nil
	})
	for _, other := range unindexed {
		if err := g.identifyStored(other, false); err != nil {
			return err
		}
	}
	for some := range slices.Chunk(unindexed, 1000) { // readers wait for the lock
		g.registry.store.index(some)
	}
	return nil
}

func (g *registration) checkMode() error {
	switch mode := g.basis.mode; {
	case mode == readOnly:
		return fail(notPermitted, "subject %q is read-only: its mode is READONLY", g.v.Subject)
	case (g.v.ID > 0) != (mode == importing):
		return fail(notPermitted, "a schema comes with an id if its subject is in mode IMPORT, and only then; the mode of %q is %s",
			g.v.Subject, mode)
	case mode == importing:
		return g.registry.needForImport(g.client)
	}
	return nil
}

func (g *registration) checkCompatible(against []*catalog.Version) error {
	if g.valid && len(against) == 0 {
		return nil
	}
	defer g.memory.ReleaseTo(g.memory.Used())
	found, err := g.problemsWith(g.v, g.basis.used, g.basis.level, against)
	if err != nil {
		return err
	}
	if len(found) > 0 {
		return refusal(g.v.Subject, found)
	}
	g.valid = true
	for _, old := range against {
		g.compatible[old] = true
	}
	return nil
}
