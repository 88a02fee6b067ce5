// Package schematest helps the tests of each type of schema to build large schemas, to reach limits, and to generate schemas and values.
package schematest

import (
	"fmt"
	"strings"

	"github.com/troupe/troupe/gateway/schema"
)

// Repeat joins n copies of a text, in which @ becomes the number of the copy and ^ that of the next one, which is 0 after the last.
func Repeat(n int, text, separator string) string {
	all := make([]string, n)
	for i := range all {
		all[i] = strings.NewReplacer("@", fmt.Sprint(i), "^", fmt.Sprint((i+1)%n)).Replace(text)
	}
	return strings.Join(all, separator)
}

// NearlyFull returns a meter with room for 8 MiB, so that a test reaches the limit quickly.
func NearlyFull() *schema.Meter {
	m := new(schema.Meter)
	for m.Charge(1<<20) == nil {
	}
	m.Release(8 << 20)
	return m
}
