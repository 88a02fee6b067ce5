//go:build e2e

//troupe:race

package rest

import (
	"testing"

	"github.com/troupe/troupe/test/parallel"
)

func TestMain(m *testing.M) { parallel.Main(m, 4) }
