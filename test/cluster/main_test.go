//troupe:slow

package cluster

import (
	"testing"

	"github.com/troupe/troupe/test/parallel"
)

func TestMain(m *testing.M) { parallel.Main(m, 4) }
