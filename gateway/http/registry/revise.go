package registry

import (
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/catalog"
)

// revise returns the version to look up and store for the text that a client has sent. v has the result of schema.Language.Store. If
// Store has converted the text, and the result has an id, as it can from an earlier release, the text keeps that id.
func (w *work) revise(v *catalog.Version, sent string, normalize bool) (*catalog.Version, error) {
	l, ok := languages[v.Language()].(schema.Reviser)
	if !ok {
		return v, nil
	}
	var text string
	failure := w.step(func() (err error) {
		all, unresolved := w.registry.currentDependencies(v)
		if unresolved == nil { // otherwise it can't be added
			text, err = l.Revise(sent, all, normalize, &w.memory.Meter)
		}
		return err
	})
	if interrupted(failure) || failure == nil && text == "" {
		return v, failure
	}
	if v.Schema != sent {
		if known, err := w.hasID(v, normalize); known || err != nil {
			return v, err
		}
	}
	revised := catalog.NewVersion(*v)
	if revised.Schema = text; failure == nil {
		failure = w.memory.Charge(8 * max(0, len(text)-len(sent))) // its record
	}
	if failure == nil {
		failure = w.step(func() error { return w.registry.identify(revised, catalog.Exactly, w.memory) })
	}
	return revised, rejected(v, failure)
}

// hasID reports whether the subject of an identified version has its schema, or another subject of the context has.
func (w *work) hasID(v *catalog.Version, normalize bool) (known bool, err error) {
	if known, err = w.subjectHas(v, normalize); known || err != nil {
		return known, err
	}
	err = w.step(func() error {
		g := &registration{work: w, v: v}
		if err = g.index(); err == nil {
			_, known = g.knownID()
		}
		return err
	})
	return known, err
}

// subjectHas reports whether the first pass of a lookup finds an identified version in its subject.
func (w *work) subjectHas(v *catalog.Version, normalize bool) (bool, error) {
	var h history
	if err := w.view(ofSubject(v.Subject), func(c *catalog.Catalog) error {
		h = historyOf(c, v.Subject)
		return nil
	}); err != nil {
		return false, err
	}
	var found *catalog.Version
	err := w.step(func() (err error) {
		found, err = w.find(h.versions, v, normalize || isNormalizing(h.config))
		return err
	})
	return found != nil, err
}
