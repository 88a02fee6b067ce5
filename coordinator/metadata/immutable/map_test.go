//troupe:norace

package immutable

import (
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

func TestEveryVersionAgreesWithABuiltinMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, keys := range []int{2, 20, 500} {
		versions, twins := []Map[int, int]{{}}, []map[int]int{{}}
		for step := range 1000 {
			m, twin, key := versions[step], maps.Clone(twins[step]), random.IntN(keys)
			if random.IntN(3) == 0 {
				m.Delete(key)
				delete(twin, key)
			} else {
				m.Set(key, step+1)
				twin[key] = step + 1
			}
			versions, twins = append(versions, m), append(twins, twin)
		}
		for range 100 {
			a, b := random.IntN(len(versions)), random.IntN(len(versions))
			var changed []int
			var fresh Map[int, int]
			for key := range keys {
				got, ok := versions[a].Get(key)
				if got != twins[a][key] {
					t.Fatalf("version %d, key %d: got %d, want %d", a, key, got, twins[a][key])
				}
				if ok {
					fresh.Set(key, got)
				}
				if got != twins[b][key] {
					changed = append(changed, key)
				}
			}
			if got := slices.Sorted(versions[a].ChangedSince(versions[b])); !slices.Equal(got, changed) {
				t.Fatalf("changes between versions %d and %d: got %v, want %v", a, b, got, changed)
			}
			got, want := slices.Sorted(versions[a].Values()), slices.Sorted(maps.Values(twins[a]))
			if !slices.Equal(got, want) || fresh.Len() != len(want) || !reflect.DeepEqual(fresh, versions[a]) {
				t.Fatalf("version %d: got %v, want %v in the shape of a new map", a, got, want)
			}
		}
	}
}
