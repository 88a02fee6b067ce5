package bus

import (
	"fmt"
	"reflect"
	"strings"
)

// PrivateField returns a pointer to a field of the struct that server points to. path leads to it through nested structs.
func PrivateField[T any](server any, path ...string) (*T, error) {
	missing := fmt.Errorf("this version of nats-server has no field %s of type %v, so clients can't be paced or limited: build with "+
		"the version in Troupe's go.mod", strings.Join(path, "."), reflect.TypeFor[T]())
	field := reflect.Indirect(reflect.ValueOf(server))
	for _, name := range path {
		if field.Kind() != reflect.Struct {
			return nil, missing
		}
		field = field.FieldByName(name)
	}
	if !field.IsValid() || field.Type() != reflect.TypeFor[T]() {
		return nil, missing
	}
	return (*T)(field.Addr().UnsafePointer()), nil
}
