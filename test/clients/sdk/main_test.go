package sdk

import (
	"flag"
	"testing"
)

// TestMain runs the tests of all four protocols at the same time, unless -parallel says otherwise: they mostly wait.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "4"); err != nil {
		panic(err)
	}
	m.Run()
}
