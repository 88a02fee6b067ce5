package registry

import (
	"errors"
	"strings"

	"github.com/troupe/troupe/gateway/http/registry/avro"
	"github.com/troupe/troupe/gateway/http/registry/catalog"
	"github.com/troupe/troupe/gateway/http/registry/jsonschema"
	"github.com/troupe/troupe/gateway/http/registry/protobuf"
	"github.com/troupe/troupe/gateway/http/registry/schema"
)

// languages are the types of schemas that clients can register.
var languages = map[schema.Type]schema.Language{
	schema.Avro: avro.Language{}, schema.JSON: jsonschema.Language{}, schema.Protobuf: protobuf.Language{},
}

// errUnknownType is returned for schemas of types that another registry has stored.
var errUnknownType = errors.New("this type of schema is not known")

// Limits of what a schema may refer to, directly and through others.
const (
	maxDependencies    = 1000
	maxDependencyBytes = 8 << 20
)

func dependenciesOf(c *catalog.Catalog, v *catalog.Version) ([]schema.Dependency, error) {
	d := dependencies{catalog: c, top: v, seen: map[string]bool{}}
	err := d.add(v)
	return d.all, err
}

// formatted returns a version with its schema in the format that a request asks for, and charges for sending it. The only format besides
// the schema as it was registered is "serialized", for Protobuf.
func (q *request) formatted(v *catalog.Version) (*catalog.Version, error) {
	out := *v
	if q.query.Get("format") == "serialized" && v.Language() == schema.Protobuf {
		if err := q.step(func() error {
			s, err := q.registry.parse(v, q.memory)
			if err == nil {
				out.Schema, err = s.(schema.Serialized).Serialized()
			}
			return err
		}); err != nil {
			return nil, err
		}
	}
	return &out, q.chargeResponse(&out)
}

// dependencies collects the schemas that one refers to, each once and after those that it refers to itself.
type dependencies struct {
	catalog *catalog.Catalog
	top     *catalog.Version
	seen    map[string]bool // by the name of the reference
	all     []schema.Dependency
	bytes   int
}

func (d *dependencies) add(v *catalog.Version) error {
	for _, r := range v.References {
		if d.seen[r.Name] {
			continue
		}
		d.seen[r.Name] = true
		used := d.catalog.Version(catalog.InContext(catalog.ContextOf(v.Subject), r.Subject), r.Version)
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

// typeNames lists the types of schemas.
func typeNames() string {
	var all []string
	for _, t := range types() {
		all = append(all, string(t))
	}
	return strings.Join(all, ", ")
}

func types() []schema.Type {
	var all []schema.Type
	for _, t := range []schema.Type{schema.Avro, schema.JSON, schema.Protobuf} {
		if languages[t] != nil {
			all = append(all, t)
		}
	}
	return all
}
