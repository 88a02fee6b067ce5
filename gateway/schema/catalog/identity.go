package catalog

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"slices"
	"sync/atomic"

	"github.com/troupe/troupe/gateway/schema"
)

// Finding out whether two schemas are the same means parsing them, which can take seconds. So Apply does not, and readers never wait
// for it. A request that needs the identity of a version computes it without a lock, and leaves it with the version.

type digest [sha256.Size]byte

// Likeness is a way in which two versions can be the same.
type Likeness int

// All of them cover the type of the schema, and all but ByMeaning its references.
const (
	// Exactly covers schema.Language.Identity, the metadata and the rules. Such versions share an id.
	Exactly Likeness = iota
	// WithoutContract leaves out the metadata and the rules, as the following ones do.
	WithoutContract
	// Normalized covers the loose identity.
	Normalized
	// ByMeaning covers schema.Meaningful.Meaning.
	ByMeaning
)

// identities holds the digests of a version's identities, as far as they were computed.
type identities [ByMeaning + 1]atomic.Pointer[digest]

// NewVersion returns a version that can be identified.
func NewVersion(v Version) *Version {
	v.Metadata, v.RuleSet, v.identities = given(v.Metadata), given(v.RuleSet), new(identities)
	return &v
}

// WithContract returns a copy of a version that is identified exactly, with other metadata and rules. The copy is identified, too.
func (v *Version) WithContract(metadata, rules json.RawMessage) *Version {
	other := NewVersion(*v)
	other.Metadata, other.RuleSet = metadata, rules
	other.copyIdentities(v)
	other.identifyContract(v.identities[WithoutContract].Load())
	return other
}

func (v *Version) copyIdentities(from *Version) {
	for by := ByMeaning; by >= Exactly; by-- {
		if d := from.identities[by].Load(); d != nil {
			v.identities[by].Store(d)
		}
	}
}

// Identified reports whether Identify was called.
func (v *Version) Identified(by Likeness) bool { return v.identities[by].Load() != nil }

// Identify stores the text that a language has computed for a likeness. Exactly and WithoutContract have the same text, so either sets
// both. It is safe for concurrent use.
func (v *Version) Identify(by Likeness, text string) {
	parts := []any{v.Language()}
	if by != ByMeaning {
		parts = append(parts, append([]schema.Reference{}, v.References...))
	}
	d := digest(sha256.Sum256(append(encode(parts), text...)))
	if v.identities[max(by, WithoutContract)].Store(&d); by <= WithoutContract {
		v.identifyContract(&d)
	}
}

func (v *Version) identifyContract(without *digest) {
	d := digest(sha256.Sum256(append(encode([]any{v.Metadata, v.RuleSet}), without[:]...)))
	v.identities[Exactly].Store(&d)
}

// Same reports whether two versions are identified, and are alike.
func (v *Version) Same(other *Version, by Likeness) bool {
	a, b := v.identities[by].Load(), other.identities[by].Load()
	return a != nil && b != nil && *a == *b
}

// Adopt gives the stored copy of a version its identities, so that this node does not compute them again.
func (c *Catalog) Adopt(v *Version) {
	if stored := c.Version(v.Subject, v.Version); stored != nil && string(encode(stored)) == string(encode(v)) {
		stored.copyIdentities(v)
	}
}

// family is the versions that can share an id.
type family struct {
	context  string
	language schema.Type
}

func familyOf(v *Version) family { return family{ContextOf(v.Subject), v.Language()} }

type identityKey struct {
	context string
	digest  digest
}

// Unindexed returns the versions that could have the same schema as v, and that IDOf does not know yet.
func (c *Catalog) Unindexed(v *Version) []*Version { return c.unindexed.list(familyOf(v)) }

// Indexed reports whether Unindexed is empty.
func (c *Catalog) Indexed(v *Version) bool { return len(c.unindexed[familyOf(v)]) == 0 }

// Index makes versions that have been identified known to IDOf. It changes the catalog.
func (c *Catalog) Index(versions []*Version) {
	for _, v := range versions {
		if d := v.identities[Exactly].Load(); d != nil && c.Version(v.Subject, v.Version) == v {
			c.unindexed.remove(familyOf(v), v)
			c.byIdentity.add(identityKey{ContextOf(v.Subject), *d}, v)
		}
	}
}

// IDOf returns the id that the schema of an identified version has in its context, if it has one. It has several only after an import;
// then the highest is returned. Unindexed must be empty.
func (c *Catalog) IDOf(v *Version) (int, bool) {
	same := c.byIdentity.list(identityKey{ContextOf(v.Subject), *v.identities[Exactly].Load()})
	if len(same) == 0 {
		return 0, false
	}
	return slices.MaxFunc(same, func(a, b *Version) int { return cmp.Compare(a.ID, b.ID) }).ID, true
}

// index has sets of versions, so that adding and removing one takes constant time.
type index[K comparable] map[K]map[*Version]struct{}

func (x index[K]) add(key K, v *Version) {
	if x[key] == nil {
		x[key] = map[*Version]struct{}{}
	}
	x[key][v] = struct{}{}
}

func (x index[K]) remove(key K, v *Version) {
	if delete(x[key], v); len(x[key]) == 0 {
		delete(x, key)
	}
}

// list returns a set in no particular order.
func (x index[K]) list(key K) []*Version {
	all := make([]*Version, 0, len(x[key]))
	for v := range x[key] {
		all = append(all, v)
	}
	return all
}
