//go:build e2e

package lint

import (
	"go/types"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/releasetest"
)

const wireRecord = "testdata/wire.txt"

// wireNames are, by package, the constants that nodes send to each other, and the types of which all constants are sent. The
// enumerations in the messages of actors/msg are found without this list.
var wireNames = map[string][]string{
	"actors/network/bus":      {"presenceSubject"},
	"actors/msg":              {"Sickness", "PathState"},
	"actors/network/peerlink": {"Kind", "Lane", "noteKind"},
	"actors/remote":           {"frameRequest", "frameAnswer", "callKind", "Service"},
	"cmd/node":                {"listenersSubject"},
	"actors/network/leaders":  {"Subject"},
	"coordinator/bootstrap":   {"RequestKind"},
	"coordinator/controller":  {"answersHeader"},
	"gateway/broker/queue":    {"Outcome"},
	"gateway/nats/consume":    {"newsPrefix"},
	"partitions/transfer":     {"fileFrameKind"},
	"partitions/leadership":   {"heartbeatKind"},
	"wal":                     {"Kind"},
}

// TestReleasedKindsOfMessagesStay holds the numbers and names by which nodes of two releases recognize each other's messages. No command
// rewrites the record, since the previous release understands neither a change nor an addition.
func TestReleasedKindsOfMessagesStay(t *testing.T) {
	var paths, now []string
	for _, pkg := range slices.Sorted(maps.Keys(wireNames)) {
		paths = append(paths, module+pkg)
	}
	for _, p := range releasetest.LoadDeclarations(t, paths...) {
		pkg := strings.TrimPrefix(p.Types.Path(), module)
		names := wireNames[pkg]
		if pkg == "actors/msg" {
			names = append(encodedTypes(p.Types), names...)
		}
		now = append(now, constantsOf(p.Types, names)...)
	}
	recorded := releasetest.Read(t, wireRecord)
	for _, fact := range releasetest.Missing(now, recorded) {
		t.Errorf("got %q, which %s lacks. Send it only at a feature level at which all nodes know it, add an example of a new "+
			"format to the package's released_test.go, and add this line to the record", fact, wireRecord)
	}
	for _, fact := range releasetest.Missing(recorded, now) {
		t.Errorf("got no %q, which %s has. Keep the value. If only the constant's Go name has changed, change that in the record",
			fact, wireRecord)
	}
}

// constantsOf returns the values of the constants that have one of these names, or whose type has.
func constantsOf(p *types.Package, names []string) (facts []string) {
	for _, name := range p.Scope().Names() {
		c, ok := p.Scope().Lookup(name).(*types.Const)
		if !ok {
			continue
		}
		of, isNamed := c.Type().(*types.Named)
		if slices.Contains(names, name) || isNamed && of.Obj().Pkg() == p && slices.Contains(names, of.Obj().Name()) {
			facts = append(facts, qualifiedName(c)+": "+c.Val().ExactString())
		}
	}
	return facts
}

// encodedTypes returns the names of the types that the package's structs have in fields with a JSON name.
func encodedTypes(p *types.Package) (names []string) {
	for _, name := range p.Scope().Names() {
		s, ok := p.Scope().Lookup(name).Type().Underlying().(*types.Struct)
		for i := 0; ok && i < s.NumFields(); i++ {
			of := s.Field(i).Type()
			for list, ok := of.(interface{ Elem() types.Type }); ok; list, ok = of.(interface{ Elem() types.Type }) {
				of = list.Elem()
			}
			tag := reflect.StructTag(s.Tag(i)).Get("json")
			if named, ok := of.(*types.Named); ok && tag != "" && tag != "-" {
				names = append(names, named.Obj().Name())
			}
		}
	}
	return names
}
