package registry

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/wal/record"
)

// work is what one request does with schemas. Its methods can take long and wait for memory, so they are never called while the store
// is locked. They need no lock, since versions don't change.
type work struct {
	registry *Registry
	ctx      context.Context
	client   *auth.Client
	memory   *Memory
	// busy is the time that counts towards the client's quota.
	busy time.Duration
	// written is the size of the records of its change.
	written int
	// audited is set once its change has a line in the audit log.
	audited bool
	// stale is why its last view may lack the latest changes, or nil.
	stale error
}

func (r *Registry) newWork(ctx context.Context, client *auth.Client) *work {
	return &work{registry: r, ctx: ctx, client: client, memory: NewMemory(ctx)}
}

// step runs a part of the work that waits only for memory, and releases what it has charged.
func (w *work) step(run func() error) error {
	used, waited, began := w.memory.Used(), w.memory.waited, clock.System().Now()
	err := run()
	w.busy += clock.System().Now().Sub(began) - (w.memory.waited - waited)
	w.memory.ShrinkTo(used)
	return err
}

// The memory for a version or a subject in a list, without its name, and the most that a list is charged.
const listItemBytes, listBytes = 200, 256 << 20

// ofAll estimates the memory for a list of all subjects or versions.
func ofAll(c *catalog.Catalog) int {
	_, versions := c.Count()
	return versions*listItemBytes + 3*c.NameBytes()
}

// ofNone is for a view that makes no list.
func ofNone(*catalog.Catalog) int { return 0 }

// ofSubject returns what estimates the memory for a list of a subject's versions.
func ofSubject(subject string) func(*catalog.Catalog) int {
	return func(c *catalog.Catalog) int { return c.CountOf(subject) * listItemBytes }
}

// view is Store.view, after charging for the lists that read makes.
func (w *work) view(estimate func(*catalog.Catalog) int, read func(*catalog.Catalog) error) error {
	bytes := 0
	stale, err := w.registry.store.view(w.ctx, func(c *catalog.Catalog) { bytes = min(estimate(c), listBytes) })
	if err != nil {
		return err
	}
	w.stale = stale
	if err := w.memory.Charge(bytes); err != nil {
		return err
	}
	return w.step(func() error { return w.registry.store.latest(read) })
}

// doubtNotFound replaces a 404 that rests on a stale view. Clients don't retry it, and what they look for may have been registered since.
func (w *work) doubtNotFound(err error) error {
	if err != nil && w.stale != nil && errorOf(err).Status() == http.StatusNotFound {
		return unavailable(w.stale)
	}
	return err
}

// write is Store.change, and notes the size of the records. They can be much larger than the request, as they repeat what was stored.
func (w *work) write(decide func(*catalog.Catalog) ([]record.Record, error)) error {
	var decided []record.Record
	err := w.registry.store.change(w.ctx, func(c *catalog.Catalog) ([]record.Record, error) {
		records, err := decide(c)
		if err == nil {
			decided = records
		}
		w.written = 0
		for _, r := range records {
			w.written += len(r.Key) + len(r.Value)
		}
		return records, err
	})
	w.audit(decided, err)
	return err
}

// ended returns an error if the request has ended. Whatever is done for each of many versions calls it.
func (w *work) ended() error {
	if err := w.ctx.Err(); err != nil {
		return fail(http.StatusServiceUnavailable, "the request has ended: %v", err)
	}
	return nil
}

// interrupted reports whether an error means that the request has ended, and so says nothing about a schema.
func interrupted(err error) bool {
	e := new(Error)
	return errors.As(err, &e) && e.Code == http.StatusServiceUnavailable
}

// rejected returns the response for a schema that a client has sent, and that a language has returned an error for.
func rejected(v *catalog.Version, err error) error {
	if err == nil || interrupted(err) {
		return err
	}
	return fail(invalidSchema, "the %s schema is not valid: %v", v.Language(), err)
}

// parse reads a stored schema with everything that it refers to now.
func (r *Registry) parse(v *catalog.Version, m *Memory) (schema.Schema, error) {
	all, err := r.currentDependencies(v)
	if err != nil {
		return nil, err
	}
	return parseWith(v, all, true, m)
}

func parseWith(v *catalog.Version, all []schema.Dependency, lenient bool, m *Memory) (schema.Schema, error) {
	l, ok := languages[v.Language()]
	if !ok {
		return nil, errUnknownType
	}
	if stored, ok := l.(schema.Lenient); ok && lenient {
		return stored.ParseStored(v.Schema, all, &m.Meter)
	}
	return l.Parse(v.Schema, all, &m.Meter)
}
