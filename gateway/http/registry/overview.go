package registry

import (
	"context"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/catalog"
)

// Overview says what there is, without the schemas themselves.
type Overview struct {
	// Level is the compatibility level of subjects that have none of their own.
	Level    string           `json:"level"`
	Subjects []*SubjectStatus `json:"subjects"`
}

// SubjectStatus describes a subject.
type SubjectStatus struct {
	Name string `json:"name"`
	// Type, Version and ID are those of the last version.
	Type    schema.Type `json:"type"`
	Version int         `json:"version"`
	ID      int         `json:"id"`
	// Level is the compatibility level that applies, and OwnLevel is set if it is the subject's own.
	Level    string `json:"level"`
	OwnLevel bool   `json:"own_level"`
	// Deleted is set if all versions are soft-deleted.
	Deleted bool `json:"deleted"`
	// Versions are all versions, the oldest first. Lists of subjects don't have them.
	Versions []VersionStatus `json:"versions,omitempty"`
}

// VersionStatus describes a version of a subject.
type VersionStatus struct {
	Version int  `json:"version"`
	ID      int  `json:"id"`
	Deleted bool `json:"deleted"`
}

// Overview returns all subjects that a client may read, soft-deleted ones included.
func (r *Registry) Overview(ctx context.Context, client *auth.Client) (*Overview, error) {
	o := &Overview{Subjects: []*SubjectStatus{}}
	err := r.newWork(ctx, client).view(ofAll, func(c *catalog.Catalog) error {
		o.Level = configOf(c, "").Level
		for _, name := range c.Subjects() {
			if r.shows(client, rights.ReadSubject, name) {
				o.Subjects = append(o.Subjects, statusOf(c, name))
			}
		}
		return nil
	})
	return o, err
}

// Subject describes a subject, if the client may read it. A subject that does not exist has no versions.
func (r *Registry) Subject(ctx context.Context, client *auth.Client, name string) (s *SubjectStatus, err error) {
	if err := r.need(client, rights.ReadSubject, name); err != nil {
		return nil, err
	}
	err = r.newWork(ctx, client).view(ofSubject(name), func(c *catalog.Catalog) error {
		s = statusOf(c, name)
		for _, v := range c.Versions(name, true) {
			s.Versions = append(s.Versions, VersionStatus{v.Version, v.ID, v.Deleted})
		}
		return nil
	})
	return s, err
}

func statusOf(c *catalog.Catalog, subject string) *SubjectStatus {
	own, _ := c.Config(subject)
	s := &SubjectStatus{Name: subject, Level: configOf(c, subject).Level, OwnLevel: own.Level != ""}
	versions := c.Versions(subject, false)
	if len(versions) == 0 {
		versions = c.Versions(subject, true)
		s.Deleted = len(versions) > 0
	}
	if len(versions) > 0 {
		last := versions[len(versions)-1]
		s.Type, s.Version, s.ID = last.Language(), last.Version, last.ID
	}
	return s
}
