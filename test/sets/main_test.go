//troupe:norace

package main

import (
	"strings"
	"testing"
	"testing/fstest"
)

func module(files map[string]string) fstest.MapFS {
	root := fstest.MapFS{}
	for name, text := range files {
		root[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return root
}

func TestSetsFollowWhatTestsSayOfThemselves(t *testing.T) {
	suites, err := readSuites(module(map[string]string{
		"test/disk/disk.go": `package disk; import "x/troupe/test/long"; func Small() { long.Test() }; func Plain() {}`,
		"a/a_test.go": `package a; import ("x/troupe/test/long"; "x/troupe/test/disk")
			func TestQuick() { disk.Plain() }
			func TestDirect() { long.Test() }
			func TestByHelper() { rounds() }
			func TestByKit() { disk.Small() }
			func TestByTable() { _ = cases }
			func rounds() { long.Size() }
			var cases = []func(){rounds}
			//troupe:norace
			func TestSerial() {}
			//troupe:norace
			func TestTwin() {}`,
		"a/testdata/x_test.go": `not Go`,
		"b/b_test.go":          `package b; func TestTwin() { long := 1; long.Test() }`,
		"core/c_test.go":       "//troupe:norace\npackage core; func TestCore() {}",
		"e/e_test.go":          "//go:build linux && e2e\npackage e; func TestMain() {}; func TestE() {}",
		"lint/l_test.go":       "//go:build e2e\n//troupe:linter\npackage lint; func TestLint() {}",
		"sim/a_test.go":        "//troupe:simulated\n//troupe:norace /client\npackage sim; func TestAlone() {}",
		"sim/b_test.go":        `package sim; import "x/client"; func TestGuest() {}`,
		"z/z_test.go":          "//go:build e2e\n//troupe:slow\n//troupe:race\npackage z; func TestZ() {}",
	}))
	if err != nil {
		t.Fatal(err)
	}
	for set, want := range map[string]string{
		"default":   "./a ./b ./core ./sim",
		"long":      "./z ./a ./e -run ^(TestDirect|TestByHelper|TestByKit|TestByTable|TestE|TestZ)$",
		"simulated": "./sim",
		"race":      "./a ./b ./sim ./z -skip ^(TestSerial|TestAlone)$",
	} {
		if got := strings.Join(sets[set](suites), " "); got != want {
			t.Errorf("set %s: got %s, want %s", set, got, want)
		}
	}
}

func TestFileThatNoSetWouldCompileIsRejected(t *testing.T) {
	const simulated = "//troupe:simulated"
	for tag, want := range map[string]string{"e2e": "in all test files", "synctests": simulated, "invariants": simulated} {
		_, err := readSuites(module(map[string]string{"a/a_test.go": "package a", "a/b_test.go": "//go:build " + tag + "\npackage a"}))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("tag %s: got %v, want %s in it", tag, err, want)
		}
	}
}

func TestMisspeltDirectiveIsRejected(t *testing.T) {
	_, err := readSuites(module(map[string]string{"a/a_test.go": "//troupe:simulate\npackage a"}))
	if want := "a/a_test.go: invalid directive"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}
