package private

import (
	"fmt"
	"reflect"
	"strings"
	"unsafe"

	"github.com/nats-io/nats-server/v2/server"
)

// missing names the fields that were not found.
var missing []string

// NewServer is server.NewServer for a version that has all fields.
func NewServer(options *server.Options) (*server.Server, error) {
	if missing != nil {
		return nil, fmt.Errorf("nats-server %s lacks private fields that Troupe needs (%s): build with the version in Troupe's go.mod",
			server.VERSION, strings.Join(missing, ", "))
	}
	return server.NewServer(options)
}

// Opaque is a field whose type is private, too.
type Opaque struct {
	owner, of reflect.Type
	offset    uintptr
}

// Of returns the field of the struct that owner points to.
func (f Opaque) Of(owner any) reflect.Value { return reflect.NewAt(f.of, f.address(owner)).Elem() }

func (f Opaque) address(owner any) unsafe.Pointer {
	v := reflect.ValueOf(owner)
	if v.Type() != f.owner || v.IsNil() {
		panic(fmt.Sprintf("got %T at %[1]p, want a %v", owner, f.owner))
	}
	return unsafe.Add(v.UnsafePointer(), f.offset)
}

// Field is a field of type T.
type Field[T any] struct{ Opaque }

// Of returns the field of the struct that owner points to.
func (f Field[T]) Of(owner any) *T { return (*T)(f.address(owner)) }

func typed[T any](owner reflect.Type, path string) Field[T] {
	return Field[T]{find(owner, path, is(reflect.TypeFor[T]()))}
}

// find follows a path through the nested structs that owner points to. owner is nil if its own field is missing.
func find(owner reflect.Type, path string, fits func(reflect.Type) bool) Opaque {
	if owner == nil {
		return Opaque{}
	}
	f := Opaque{owner: owner, of: owner.Elem()}
	for name := range strings.SplitSeq(path, ".") {
		var inner reflect.StructField
		if f.of != nil && f.of.Kind() == reflect.Struct {
			inner, _ = f.of.FieldByName(name)
		}
		f.of, f.offset = inner.Type, f.offset+inner.Offset
		if len(inner.Index) > 1 { // its offset is that within an embedded struct
			f.of = nil
		}
	}
	if f.of == nil || !fits(f.of) {
		missing = append(missing, owner.Elem().Name()+"."+path)
		return Opaque{}
	}
	return f
}

func is(want reflect.Type) func(reflect.Type) bool {
	return func(t reflect.Type) bool { return t == want }
}

func isPointer(t reflect.Type) bool { return t.Kind() == reflect.Pointer }

func isClient(t reflect.Type) bool {
	return t.Implements(reflect.TypeFor[server.ClientAuthentication]())
}
