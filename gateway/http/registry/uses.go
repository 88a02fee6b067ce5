package registry

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

const (
	// maxUses is how many uses of schemas a node remembers.
	maxUses = 10_000
	// usesInterval is how old the state may be from which uses are allowed. It matters when a schema is deleted.
	usesInterval = 5 * time.Second
)

// uses remembers the versions that allow topics to use schemas.
type uses struct {
	mu         sync.Mutex
	known      map[msg.SchemaUse]*catalog.Version
	refreshed  time.Time
	refreshing bool

	// naming guards named, and is held while a schema is parsed for it: producers have no reservation here, so they take turns.
	naming sync.Mutex
	// named has, for a version, the names of its schema with which its subject ends.
	named map[*catalog.Version][]string
}

// Allows reports whether a schema is registered for a topic, as far as this node knows (validate.Schemas).
func (s *Store) Allows(use msg.SchemaUse) bool {
	s.uses.mu.Lock()
	v := s.uses.known[use]
	s.uses.mu.Unlock()
	s.refreshSoon()
	allowed := false
	var all []*catalog.Version
	_ = s.latest(func(c *catalog.Catalog) error { // the closure returns no error
		if v != nil && c.Version(v.Subject, v.Version) == v { // a deleted version is another value
			allowed = true
			return nil
		}
		all = c.Named(schemaid.ID{Number: use.ID, GUID: use.GUID})
		return nil
	})
	if allowed {
		return true
	}
	if v = s.uses.allowing(all, use); v == nil {
		return false
	}
	s.uses.mu.Lock()
	defer s.uses.mu.Unlock()
	if len(s.uses.known) >= maxUses || s.uses.known == nil {
		s.uses.known = map[msg.SchemaUse]*catalog.Version{}
	}
	s.uses.known[use] = v
	return true
}

// allowing returns the version of an id whose subject is the one that a use needs, or nil.
func (u *uses) allowing(all []*catalog.Version, use msg.SchemaUse) *catalog.Version {
	part := "-value"
	if use.Key {
		part = "-key"
	}
	names := sync.OnceValue(func() []string { // all have the same schema
		if l, ok := languages[all[0].Language()]; ok {
			return l.Names(all[0].Schema, new(schema.Meter))
		}
		return nil
	})
	for _, v := range all {
		name, fits := v.Subject, true
		switch use.Rule {
		case msg.SchemaOfTopic:
			fits = v.Subject == use.Topic+part
		case msg.SchemaOfTopicRecord:
			name, fits = strings.CutPrefix(v.Subject, use.Topic+"-")
		}
		if fits && !v.Deleted && (use.Rule == msg.SchemaOfTopic || slices.Contains(u.namesOf(v, names), name)) {
			return v
		}
	}
	return nil
}

// namesOf returns those of a schema's names with which the subject of a version ends.
func (u *uses) namesOf(v *catalog.Version, names func() []string) []string {
	u.naming.Lock()
	defer u.naming.Unlock()
	found, known := u.named[v]
	if known {
		return found
	}
	for _, name := range names() {
		if strings.HasSuffix(v.Subject, name) {
			found = append(found, name)
		}
	}
	if len(u.named) >= maxUses || u.named == nil {
		u.named = map[*catalog.Version][]string{}
	}
	u.named[v] = found
	return found
}

// Refresh brings the state up to date (validate.Schemas).
func (s *Store) Refresh() error {
	ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
	defer cancel()
	return s.refresh(ctx)
}

// refreshSoon brings the state up to date in the background if that is due.
func (s *Store) refreshSoon() {
	now := clock.System().Now()
	s.uses.mu.Lock()
	defer s.uses.mu.Unlock()
	if s.uses.refreshing || now.Sub(s.uses.refreshed) < usesInterval {
		return
	}
	s.uses.refreshing = true
	go func() {
		_ = s.Refresh() // the next use tries again
		s.uses.mu.Lock()
		defer s.uses.mu.Unlock()
		s.uses.refreshing, s.uses.refreshed = false, clock.System().Now()
	}()
}
