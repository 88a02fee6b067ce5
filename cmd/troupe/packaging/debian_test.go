//go:build e2e

package main

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/version"
	"github.com/troupe/troupe/test/long"
)

func TestDebianPackageBringsUnitSettingsAndProgram(t *testing.T) {
	long.NeedCommands(t, "dpkg-deb")
	p, err := compile(".", "linux/"+runtime.GOARCH, os.Getenv("GOFLAGS"))
	if err != nil {
		t.Fatal(err)
	}
	p.version = "1.2.0-rc1"
	dir := t.TempDir()
	name, err := writeDebian(dir, p)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := run(t, dir, "", "dpkg-deb", "--field", name, "Version"), "1.2.0~rc1\n"; got != want {
		t.Errorf("got version %q, want %q", got, want)
	}
	run(t, dir, "", "dpkg-deb", "--extract", name, "root")
	run(t, dir, "", "dpkg-deb", "--control", name, "control")
	kept, err := os.ReadFile(filepath.Join(dir, "control", "conffiles"))
	if err != nil || string(kept) != "/etc/troupe/troupe.yaml\n" {
		t.Errorf("got conffiles %q, %v; want the settings, so that an upgrade keeps changes", kept, err)
	}
	service, err := os.ReadFile(filepath.Join(dir, "root", "usr/lib/systemd/system/troupe.service"))
	if err != nil || !strings.Contains(string(service), "/etc/troupe/troupe.yaml") {
		t.Errorf("the unit does not name the settings of the package: %v\n%s", err, service)
	}
	for _, file := range []string{"usr/bin/troupe", "etc/troupe/troupe.yaml", "usr/share/doc/troupe/copyright"} {
		if info, err := os.Stat(filepath.Join(dir, "root", file)); err != nil || info.Size() == 0 {
			t.Errorf("the package lacks %s: %v", file, err)
		}
	}
}

func TestPackageUpgradesThoseOfEarlierBuilds(t *testing.T) {
	long.NeedCommands(t, "dpkg")
	const first, second = "0.0.0-20260102120000-ffffffffffff", "0.0.0-20260102120001-000000000000"
	numbered := func(pseudo string) string { return version.Of("v" + pseudo)[1:] }
	release, _, _ := strings.Cut(numbered(second), "-")
	for _, c := range [][3]string{
		{second, "lt", numbered(first)}, {numbered(first), "le", numbered(second)}, {numbered(second), "le", release},
	} {
		run(t, "", "", "dpkg", "--compare-versions", debianVersion(c[0]), c[1], debianVersion(c[2]))
	}
}
