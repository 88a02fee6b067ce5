// Package parallel is for packages whose tests mostly wait, for elections, timeouts or disks. `go test` runs only as many packages, and
// as many tests of each, as there are processors, and would leave them idle. The package serves this repository's tests and is not part
// of the public API.
package parallel

import (
	"flag"
	"strconv"
	"testing"
)

// Main is a TestMain that runs atOnce parallel tests at the same time, unless -parallel says otherwise.
func Main(m *testing.M, atOnce int) {
	if err := flag.Set("test.parallel", strconv.Itoa(atOnce)); err != nil {
		panic(err)
	}
	m.Run()
}
