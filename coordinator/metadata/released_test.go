package metadata

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/wal/record"
)

var release = flag.String("release", "", "record a metadata record of each kind, as release `COMMIT`")

// TestReleasedRecordsKeepTheirBytes reads each kind of record as releases write it, with a value in every field, and writes it again.
// A node rejects a version or a field that it does not know, so a record without new content must keep its exact bytes.
// TestRecordFormatIsStable ties the names to the fields, and notices a new kind.
func TestReleasedRecordsKeepTheirBytes(t *testing.T) {
	if *release != "" {
		recordKinds(t, "testdata/records-"+*release+".txt")
	}
	paths, err := filepath.Glob("testdata/records-*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("records of releases: got %v, %v, want at least one", paths, err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			key, want, _ := strings.Cut(strings.TrimSpace(line), " ")
			change, err := Decode(record.Record{Key: []byte(key), Value: []byte(want)})
			if err != nil {
				t.Errorf("%s: got %v, want it decoded: logs have this record for ever", path, err)
			} else if got := Encode(change); string(got.Key) != key || string(got.Value) != want {
				t.Errorf("%s: write a new version or field only where needed, at a new feature level\n got %s %s\nwant %s %s",
					path, got.Key, got.Value, key, want)
			}
		}
	}
}

func recordKinds(t *testing.T, path string) {
	var text []byte
	for _, k := range kinds {
		empty, err := k.decode([]byte("{}"))
		if err != nil {
			t.Fatal(err)
		}
		full := reflect.New(reflect.TypeOf(empty)).Elem()
		fillValue(full, new(int64))
		r := Encode(full.Interface().(Record))
		text = fmt.Appendf(text, "%s %s\n", r.Key, r.Value)
	}
	if err := os.WriteFile(path, text, 0o644); err != nil {
		t.Fatal(err)
	}
}

// fillValue gives everything in v a value of its own.
func fillValue(v reflect.Value, n *int64) {
	*n++
	switch kind := v.Kind(); {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.UnixMilli(*n).UTC()))
	case kind == reflect.Bool:
		v.SetBool(true)
	case kind == reflect.String:
		v.SetString(fmt.Sprint("s", *n))
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillValue(v.Elem(), n)
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillValue(v.Index(0), n)
	case kind == reflect.Array:
		fillValue(v.Index(0), n)
	case kind == reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fillValue(key, n)
		fillValue(value, n)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			fillValue(field, n)
		}
	default:
		v.Set(reflect.ValueOf(*n).Convert(v.Type()))
	}
}
