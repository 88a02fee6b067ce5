package registry

import (
	"slices"

	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/wal/record"
)

// Versions are deleted in two steps. A soft-deleted one is not offered any more, but its id still answers, since records were
// written with it. Only then it can be deleted for good, with permanent=true.

// deleteSubject deletes all versions of a subject.
func (r *Registry) deleteSubject(q *request) (any, error) {
	var numbers []int
	err := r.alter(q, func(c *catalog.Catalog, subject string) ([]record.Record, error) {
		live, all := c.Versions(subject, false), c.Versions(subject, true)
		if err := checkWritable(c, subject); err != nil {
			return nil, err
		}
		permanent := q.flag("permanent")
		switch {
		case len(all) == 0:
			return nil, noSubject(c, subject)
		case len(live) == 0 && !permanent:
			return nil, fail(subjectSoftDeleted, "subject %q is soft-deleted already; permanent=true deletes it permanently", subject)
		case len(live) > 0 && permanent:
			return nil, fail(subjectNotDeleted, "subject %q must be deleted without permanent=true first", subject)
		}
		if permanent {
			live = all
		}
		if err := q.checkUnused(c, live, permanent); err != nil {
			return nil, err
		}
		numbers = numbersOf(live)
		if permanent {
			return c.HardDelete(all), nil
		}
		return c.SoftDeleteSubject(subject), nil
	})
	return numbers, err
}

// deleteVersion deletes one version of a subject.
func (r *Registry) deleteVersion(q *request) (any, error) {
	number := 0
	err := r.alter(q, func(c *catalog.Catalog, subject string) ([]record.Record, error) {
		named, _ := q.versionNumber() // version returns its error
		v, err := q.version(c, subject, named != catalog.Latest)
		if err == nil {
			err = checkWritable(c, subject)
		}
		if err != nil {
			return nil, err
		}
		permanent := q.flag("permanent")
		switch {
		case v.Deleted && !permanent:
			return nil, fail(versionSoftDeleted, "version %d of subject %q is soft-deleted already; permanent=true deletes it permanently",
				v.Version, subject)
		case !v.Deleted && permanent:
			return nil, fail(versionNotDeleted, "version %d of subject %q must be deleted without permanent=true first", v.Version, subject)
		}
		if err := q.checkUnused(c, []*catalog.Version{v}, permanent); err != nil {
			return nil, err
		}
		number = v.Version
		if permanent {
			return c.HardDelete([]*catalog.Version{v}), nil
		}
		return c.SoftDelete(v), nil
	})
	return number, err
}

// checkUnused rejects the deletion of versions that others refer to. versions are one, or all of a subject. Soft-deleted users still
// count before something goes for good.
func (q *request) checkUnused(c *catalog.Catalog, versions []*catalog.Version, permanent bool) error {
	for _, v := range versions {
		for _, user := range c.Users(v.Subject, v.Version, permanent) {
			if user.Subject != v.Subject || len(versions) == 1 && user != v {
				return fail(referenceExists, "version %d of subject %q is used by %s", v.Version, v.Subject, q.nameFor(user))
			}
		}
	}
	return nil
}

// deleteContext succeeds if a context has no subjects. It has ended with the last one, so there is nothing to remove.
func (r *Registry) deleteContext(q *request) (any, error) {
	q.context = contextNamed(q.PathValue("context"))
	if _, err := q.authorized(rights.AlterSubject); err != nil {
		return nil, err
	}
	if err := r.store.current(q.ctx, func(*catalog.Catalog) error { return nil }); err != nil { // view would accept an old state
		return nil, err
	}
	return noContent{}, q.view(ofAll, func(c *catalog.Catalog) error {
		if slices.ContainsFunc(c.Subjects(), func(subject string) bool { return catalog.ContextOf(subject) == q.context }) {
			return fail(contextNotEmpty, "context %.100q has subjects: delete them with permanent=true first", q.context)
		}
		return nil
	})
}
