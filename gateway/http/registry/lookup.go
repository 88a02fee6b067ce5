package registry

import (
	"cmp"
	"slices"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/catalog"
)

// A lookup has two passes, each from the newest version to the oldest. find compares a schema as it is written, and findEquivalent runs
// only if that has found nothing. So what the second pass learns to recognize never changes the id of a schema that the first one finds.

// history is the state of a subject that a new schema is looked up in and checked against.
type history struct {
	config catalog.Config
	mode   string
	// versions are those that are not deleted, and next is the number of a new one.
	versions []*catalog.Version
	next     int
}

func historyOf(c *catalog.Catalog, subject string) history {
	return history{configOf(c, subject), modeOf(c, subject), c.Versions(subject, false), c.NextVersion(subject)}
}

func (h history) last() *catalog.Version {
	if len(h.versions) == 0 {
		return nil
	}
	return h.versions[len(h.versions)-1]
}

// lenient reports whether new schemas are read as stored ones are.
func (h history) lenient() bool {
	return h.mode == importing || h.config.ValidateNewSchemas != nil && !*h.config.ValidateNewSchemas
}

// identify computes an identity of a version, unless that was done.
func (r *Registry) identify(v *catalog.Version, by catalog.Likeness, m *Memory) (err error) {
	if v.Identified(by) {
		return nil
	}
	l, ok := languages[v.Language()]
	if !ok {
		return errUnknownType
	}
	defer m.ReleaseTo(m.Used())
	var text string
	if by == catalog.ByMeaning {
		var all []schema.Dependency
		if all, err = r.currentDependencies(v); err == nil {
			text, err = l.(schema.Meaningful).Meaning(v.Schema, all, &m.Meter)
		}
	} else {
		text, err = l.Identity(v.Schema, by == catalog.Normalized, &m.Meter)
	}
	if err == nil {
		v.Identify(by, text)
	}
	return err
}

// identifyStored is identify for a stored version. One that can't be parsed is still served, and equals no valid one.
func (w *work) identifyStored(v *catalog.Version, by catalog.Likeness) error {
	if v.Identified(by) {
		return nil
	}
	if err := w.ended(); err != nil {
		return err
	}
	m := NewMemory(w.ctx) // the result is for all requests, so it must not depend on what this one has charged
	defer m.ShrinkTo(0)
	err := w.registry.identify(v, by, m)
	w.memory.waited += m.waited
	switch _, unresolved := err.(*Error); {
	case err == nil, interrupted(err):
		return err
	case !unresolved: // an import can still bring a missing reference
		v.Identify(by, "invalid\x00"+v.Schema)
	}
	return nil
}

// alike reports whether a stored version has the schema of an identified one.
func (w *work) alike(stored, v *catalog.Version, by catalog.Likeness) (bool, error) {
	err := w.identifyStored(stored, by)
	return err == nil && stored.Same(v, by), err
}

// newest returns the last version that matches, or nil.
func newest(versions []*catalog.Version, matches func(*catalog.Version) (bool, error)) (*catalog.Version, error) {
	for _, v := range slices.Backward(versions) {
		if ok, err := matches(v); err != nil {
			return nil, err
		} else if ok {
			return v, nil
		}
	}
	return nil, nil
}

// find returns the newest version with the schema and the contract of v, or nil. With normalize, only the parts of a contract count that
// v has.
func (w *work) find(versions []*catalog.Version, v *catalog.Version, normalize bool) (*catalog.Version, error) {
	if normalize {
		if err := w.registry.identify(v, catalog.Normalized, w.memory); err != nil {
			return nil, rejected(v, err)
		}
	}
	unlike := w.registry.sieve.Unlike(versions, v, catalog.Exactly)
	if normalize {
		unlike = min(unlike, w.registry.sieve.Unlike(versions, v, catalog.Normalized))
	}
	hasContract := w.hasContract(v, true)
	return newest(versions[unlike:], func(stored *catalog.Version) (bool, error) {
		if same, err := w.alike(stored, v, catalog.Exactly); same || err != nil || !normalize {
			return same, err
		}
		if same, err := w.alike(stored, v, catalog.Normalized); !same {
			return false, err
		}
		return hasContract(stored)
	})
}

// findEquivalent returns the newest version that has the schema and the contract of v in another form, or nil.
func (w *work) findEquivalent(versions []*catalog.Version, v *catalog.Version) (*catalog.Version, error) {
	ways := []catalog.Likeness{catalog.WithoutContract}
	if _, ok := languages[v.Language()].(schema.Meaningful); ok && len(versions) > 0 {
		if err := w.registry.identify(v, catalog.ByMeaning, w.memory); interrupted(err) {
			return nil, err
		} else if err == nil { // an invalid schema equals none
			ways = append(ways, catalog.ByMeaning)
		}
	}
	references, hasContract := sortedReferences(v), w.hasContract(v, false)
	for _, by := range ways {
		found, err := newest(versions[w.registry.sieve.Unlike(versions, v, by):], func(stored *catalog.Version) (bool, error) {
			// A schema with references is a new version beside one without them, so that a subject can be split up.
			if stored.Language() != v.Language() || len(references) > 0 && !slices.Equal(references, sortedReferences(stored)) {
				return false, nil
			}
			if same, err := w.alike(stored, v, by); !same {
				return false, err
			}
			return hasContract(stored)
		})
		if found != nil || err != nil {
			return found, err
		}
	}
	return nil, nil
}

func sortedReferences(v *catalog.Version) []schema.Reference {
	return slices.Compact(slices.SortedFunc(slices.Values(v.References), func(a, b schema.Reference) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Version, b.Version))
	}))
}

// lookUp returns the version that has one of the forms of a schema, or nil. exact is set if the first pass has found it.
func (w *work) lookUp(versions []*catalog.Version, normalize bool, forms ...*catalog.Version) (v *catalog.Version, exact bool, err error) {
	forms = slices.Compact(forms)
	for _, form := range forms {
		if v, err = w.find(versions, form, normalize); v != nil || err != nil {
			return v, true, err
		}
	}
	for _, form := range forms {
		if v, err = w.findEquivalent(versions, form); v != nil || err != nil {
			break
		}
	}
	return v, false, err
}
