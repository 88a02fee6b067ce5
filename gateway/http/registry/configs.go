package registry

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/http/registry/catalog"
	"github.com/troupe/troupe/wal/record"
)

func isNormalizing(c catalog.Config) bool { return c.Normalize != nil && *c.Normalize }

// wantsDefault reports whether a request also wants what a subject inherits.
func (q *request) wantsDefault(subject string) bool {
	return subject == "" || q.flag("defaultToGlobal")
}

func (r *Registry) getConfig(q *request) (any, error) {
	var found catalog.Config
	err := r.read(q, func(c *catalog.Catalog, subject string) error {
		found, _ = c.Config(subject)
		if q.wantsDefault(subject) {
			found = configOf(c, subject)
		}
		if found == (catalog.Config{}) {
			return noConfig(subject)
		}
		return nil
	})
	return found, err
}

func noConfig(subject string) *Error {
	return fail(levelNotFound, "subject %q has no compatibility level of its own; defaultToGlobal=true shows the one that applies", subject)
}

// newConfig is the body and the answer of a change. Where it says compatibility, getConfig says compatibilityLevel.
type newConfig struct {
	Level     string `json:"compatibility,omitempty"`
	Normalize *bool  `json:"normalize,omitempty"`
}

func (r *Registry) setConfig(q *request) (any, error) {
	var b newConfig
	subject, err := q.authorized(msg.AlterOperation)
	if err == nil {
		err = q.body(&b)
	}
	if err != nil {
		return nil, err
	}
	if !slices.Contains(levels, b.Level) && (b.Level != "" || b.Normalize == nil) {
		return nil, fail(invalidLevel, "the compatibility level %.40q is not valid: it is one of %v", b.Level, levels)
	}
	return b, q.change(subject, func(c *catalog.Catalog, subject string) ([]record.Record, error) {
		set, _ := c.Config(subject)
		if b.Level != "" {
			set.Level = b.Level
		}
		if b.Normalize != nil {
			set.Normalize = b.Normalize
		}
		return c.SetConfig(subject, set), nil
	})
}

func (r *Registry) removeConfig(q *request) (any, error) {
	var was catalog.Config
	err := r.alter(q, func(c *catalog.Catalog, subject string) ([]record.Record, error) {
		was, _ = c.Config(subject)
		if was == (catalog.Config{}) && subject != "" {
			return nil, noConfig(subject)
		}
		return c.RemoveConfig(subject), nil
	})
	return was, err
}
